/// <reference lib="esnext.disposable" preserve="true" />

import { Client } from "./client.js";
import { holder, lock, using } from "./defaults.js";
import { LockError } from "./errors.js";

export type { ClientOptions, Holder, Lock, LockOptions, Options } from "./types.js";
export { Client, holder, LockError, lock, using };
export default { Client, holder, LockError, lock, using };
