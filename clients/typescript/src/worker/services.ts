import type { Context } from "./context.js";
import type { Dispatcher } from "./dispatcher.js";
import type { Holders } from "./holders.js";
import type { Lines } from "./line.js";
import type { Releases } from "./releases.js";
import type { Spares } from "./spares.js";
import type { Waiter } from "./waiter.js";

/** What the claims of one client and their waiters work with. */
export interface Services {
  context: Context;
  dispatcher: Dispatcher;
  releases: Releases;
  spares: Spares;
  lines: Lines<Waiter>;
  holders: Holders;
  /** Is called when a claim has reported its end. */
  forget(id: number): void;
  /** Is called when a caller has failed to take its grant. */
  onBlocked(): void;
}
