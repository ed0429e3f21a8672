// Finds the waiters that can't be granted their lock yet, because one of the same client is ahead of them. Those only
// renew their tickets. If they were in the waiting call, every grant would end that call and send them again.

import type { Request } from "../messages.js";

export interface Ranked {
  readonly request: Request;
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
    if (rank >= holdersOf(waiter)) this.#behind.add(waiter);
  }

  remove(waiter: Ranked): void {
    const index = this.#queue.findIndex((each) => each.waiter === waiter);
    if (index < 0) return;
    this.#queue.splice(index, 1);
    this.#behind.delete(waiter);
    for (const [rank, each] of this.#queue.entries()) {
      if (rank >= holdersOf(each.waiter)) break;
      if (this.#behind.delete(each.waiter)) each.waiter.advance();
    }
  }
}

function holdersOf({ request }: Ranked): number {
  return request.seats ?? 1;
}
