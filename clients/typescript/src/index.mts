// The ES module wraps the CommonJS build, so a program that loads both has one worker thread and one LockError.

import { Client, holder, LockError, lock, using } from "./index.js";

export type { ClientOptions, Holder, Lock, LockOptions, Options } from "./index.js";
export { Client, holder, LockError, lock, using };
export default { Client, holder, LockError, lock, using };
