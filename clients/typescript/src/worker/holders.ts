import type { Request } from "../messages.js";

/** Counts the callers of one client that hold each name. They are evidence that the name is busy. */
export class Holders {
  readonly #exclusive = new Map<string, number>();
  readonly #shared = new Map<string, number>();
  readonly #seated = new Map<string, number>();

  add(request: Request): void {
    this.#count(request, 1);
  }

  delete(request: Request): void {
    this.#count(request, -1);
  }

  /** Tells whether the request can't be granted while they hold their locks. */
  exclude({ name, names = [name], shared, seats = 1 }: Request): boolean {
    return names.some(
      (one) => this.#exclusive.has(one) || (!shared && this.#shared.has(one)) || (this.#seated.get(one) ?? 0) >= seats,
    );
  }

  #count({ name, names = [name], shared, seats }: Request, change: number): void {
    const counts = seats ? this.#seated : shared ? this.#shared : this.#exclusive;
    for (const one of names) {
      const count = (counts.get(one) ?? 0) + change;
      if (count > 0) counts.set(one, count);
      else counts.delete(one);
    }
  }
}
