/// <reference lib="esnext.disposable" preserve="true" />

export { Client } from "./client.js";
export { holder, lock, using } from "./defaults.js";
export { LockError } from "./errors.js";
export type { ClientOptions, Holder, Lock, LockOptions, Options } from "./types.js";
