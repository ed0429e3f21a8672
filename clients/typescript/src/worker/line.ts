// Bounds the places that the callers of one client take in the servers' queue for one name.
//
// The servers decide the order. Each caller needs a place of its own there: one that waited in the process first would
// reach the end of their queue with most of its time spent. So callers wait here only beyond MAX_PLACES, or after the
// client has met a limit or a quota.

import type { Request } from "../messages.js";
import type { Members } from "./members.js";
import { Outage } from "./outage.js";
import { type Ranked, Ranks } from "./ranks.js";

export const MAX_PLACES = 1000;
/** With `/v1/hold`, each place takes a socket. */
export const MAX_SINGLE_PLACES = 64;

interface Caller extends Ranked {
  ask(): void;
  /** Gives up its place at the servers, until the next `ask`. */
  stepBack(): void;
}

/** The lines of one client. */
export class Lines<Waiter extends Caller> {
  readonly #byKey = new Map<string, Line<Waiter>>();
  /** Those in which several callers ask. */
  readonly #crowded = new Set<Line<Waiter>>();

  constructor(private readonly members: Members) {}

  /** A caller that does not wait has a line of its own. */
  of(request: Request): Line<Waiter> {
    if (request.waitMs === 0) return new Line(new Outage(this.members), () => {});
    const key = keyOf(request);
    return this.#byKey.get(key) ?? this.#open(key);
  }

  /** Those behind come first, so that no place passes on when they are ended in this order. */
  get waiters(): Waiter[] {
    return [...this.#byKey.values()].flatMap((line) => [...line.behind, ...line.asking]);
  }

  /** Takes the newer half of the places of a line. If it has only one, and `anywhere` is set, another yields one. */
  makeRoom(line: Line<Waiter>, anywhere: boolean): void {
    const [other] = this.#crowded;
    if (this.#crowded.has(line)) line.halve();
    else if (anywhere) other?.shrink(other.asking.size - 1);
  }

  #open(key: string): Line<Waiter> {
    const line = new Line<Waiter>(new Outage(this.members), () => {
      if (line.asking.size > 1) this.#crowded.add(line);
      else this.#crowded.delete(line);
      if (line.asking.size === 0) this.#byKey.delete(key);
    });
    this.#byKey.set(key, line);
    return line;
  }
}

/** The waiters of one name, in their order: first those that ask the servers, then those behind them. */
export class Line<Waiter extends Caller> {
  readonly asking = new Set<Waiter>();
  readonly behind = new Set<Waiter>();
  readonly ranks = new Ranks();
  /** What its callers have last met. It explains a wait that ends before it has an answer of its own. */
  obstacle: { limit: string } | "queue" | undefined;
  /** Those behind that have had a place, the oldest last. They come before the others. */
  readonly #displaced: Waiter[] = [];
  /** Halved at a limit, and one more after each wait that has had a place. */
  #places = MAX_PLACES;

  /** `outage` has what the first has met, which also holds for those behind. */
  constructor(
    readonly outage: Outage,
    private readonly onChange: () => void,
  ) {}

  get first(): Waiter | undefined {
    return this.asking.values().next().value;
  }

  join(waiter: Waiter): void {
    this.behind.add(waiter);
    this.#admit();
  }

  leave(waiter: Waiter): void {
    this.behind.delete(waiter);
    if (!this.asking.delete(waiter)) return;
    this.ranks.remove(waiter);
    this.#places = Math.min(this.#places + 1, MAX_PLACES);
    this.#admit();
  }

  halve(): void {
    this.shrink(Math.floor(this.asking.size / 2));
  }

  shrink(places: number): void {
    this.#places = places;
    for (const waiter of [...this.asking].slice(this.#places).reverse()) {
      this.asking.delete(waiter);
      this.behind.add(waiter);
      this.#displaced.push(waiter);
      waiter.stepBack();
    }
    this.onChange();
  }

  #admit(): void {
    while (this.behind.size > 0 && this.asking.size < this.#places) {
      const next = this.#displaced.pop() ?? this.behind.values().next().value;
      if (!next || !this.behind.delete(next)) continue; // it has left
      this.asking.add(next);
      next.ask();
    }
    this.onChange();
  }
}

/**
 * A set shares its line only with equal sets: if it kept a place of one name while it waited for another, it could
 * deadlock with a caller that holds the other. No name has a line break.
 */
function keyOf({ name, names }: Request): string {
  return names ? [...names].sort().join("\n") : name;
}
