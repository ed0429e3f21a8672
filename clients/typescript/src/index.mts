// The ES module wraps the CommonJS build, so a program that loads both has one worker thread and one LockError.

import { Client, Denied, holder, LockError, lock, lockAll, Revoked, using, usingAll, watch } from "./index.js";

export type {
  ClientOptions,
  Grant,
  Holder,
  Lock,
  LockOptions,
  LockSet,
  LockSetOptions,
  Observation,
  Options,
  Revocation,
  Watch,
  WatchEvent,
  WatchOptions,
} from "./index.js";
export { Client, Denied, holder, LockError, lock, lockAll, Revoked, using, usingAll, watch };
export default { Client, Denied, holder, LockError, lock, lockAll, Revoked, using, usingAll, watch };
