/// <reference lib="esnext.disposable" preserve="true" />

import { Client } from "./client.js";
import { holder, lock, lockAll, using, usingAll, watch } from "./defaults.js";
import { Denied, LockError, Revoked } from "./errors.js";

export type { Revocation } from "./errors.js";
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
  Watch,
  WatchEvent,
  WatchOptions,
} from "./types.js";
export { Client, Denied, holder, LockError, lock, lockAll, Revoked, using, usingAll, watch };
export default { Client, Denied, holder, LockError, lock, lockAll, Revoked, using, usingAll, watch };
