// Finds the waiters that can't be granted their lock yet, because one of the same client is ahead of them. Those only
// renew their tickets. If they were in the waiting call, every grant would end that call and send them again.

import type { Request } from "../messages.js";

export interface Ranked {
  readonly request: Request;
  /** The servers are about to end its wait, so the one after it may be granted next. */
  readonly isLapsing: boolean;
  /** It may be granted next, and could not before. */
  advance(): void;
}

/** The waiters of one name whose places in the servers' queue are known. Readers are granted together, and left out. */
export class Ranks {
  readonly #queue: { waiter: Ranked; place: bigint }[] = [];
  readonly #behind = new Set<Ranked>();

  isBehind(waiter: Ranked): boolean {
    return this.#behind.has(waiter);
  }

  add(waiter: Ranked, place: bigint): void {
    if (waiter.request.shared) return;
    let rank = this.#queue.length;
    while (rank > 0 && this.#queue[rank - 1].place > place) rank--;
    this.#queue.splice(rank, 0, { waiter, place });
    this.#behind.add(waiter);
    this.refresh();
  }

  remove(waiter: Ranked): void {
    const index = this.#queue.findIndex((each) => each.waiter === waiter);
    if (index < 0) return;
    this.#queue.splice(index, 1);
    this.#behind.delete(waiter);
    this.refresh();
  }

  /** Advances those that may be granted next. */
  refresh(): void {
    let ahead = 0;
    for (const { waiter } of this.#queue) {
      if (ahead >= (waiter.request.seats ?? 1)) break;
      if (this.#behind.delete(waiter)) waiter.advance();
      if (!waiter.isLapsing) ahead++;
    }
  }
}
