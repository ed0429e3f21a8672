// The ES module wraps the CommonJS build, so a program that loads both has one worker thread and one LockError.

import { Client, Denied, holder, LockError, lock, Revoked, using, watch } from "./index.js";

export type {
  ClientOptions,
  Holder,
  Lock,
  LockOptions,
  Options,
  Revocation,
  Watch,
  WatchEvent,
  WatchOptions,
} from "./index.js";
export { Client, Denied, holder, LockError, lock, Revoked, using, watch };
export default { Client, Denied, holder, LockError, lock, Revoked, using, watch };
