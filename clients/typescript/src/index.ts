/// <reference lib="esnext.disposable" preserve="true" />

import { Client } from "./client.js";
import { holder, lock, using, watch } from "./defaults.js";
import { Denied, LockError, Revoked } from "./errors.js";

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
} from "./types.js";
export { Client, Denied, holder, LockError, lock, Revoked, using, watch };
export default { Client, Denied, holder, LockError, lock, Revoked, using, watch };
