import type { Outage } from "./outage.js";

/**
 * The callers of one client that wait for one name, in their order. Only the first asks the servers, so a thousand
 * callers cost the servers no more than one. What it learns there holds for all of them.
 */
export class Line<Waiter extends { ask(): void }> {
  readonly waiters = new Set<Waiter>();
  first: Waiter | undefined;
  /** The lock is known to have had another holder while these callers waited. */
  isContended = false;

  constructor(
    readonly outage: Outage,
    private readonly onEmpty?: () => void,
  ) {}

  join(waiter: Waiter): void {
    this.waiters.add(waiter);
    if (!this.first) this.#passTurn();
  }

  leave(waiter: Waiter): void {
    this.waiters.delete(waiter);
    if (waiter === this.first) this.#passTurn();
  }

  #passTurn(): void {
    [this.first] = this.waiters;
    if (this.first) this.first.ask();
    else this.onEmpty?.();
  }
}
