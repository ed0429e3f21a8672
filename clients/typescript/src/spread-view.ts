// What a worker of `spread` knows of its group. Workers in other languages and releases share a group with this one, so
// the names, the number of seats and the values of the locks must not change.

import { FailureRecord } from "./spread-record.js";
import type { Claim, Decision, Taken } from "./spread-rule.js";
import type { WatchEvent } from "./types.js";

export const SEATS = 10_000;
export const seatName = (group: string): string => `${group}/workers`;
export const partName = (group: string, part: string): string => `${group}/parts/${part}`;

const ADOPTED_MARK = " adopted";

// The first workers of a group wait for others that start with them: GATHER_STEP_MS for each worker so far. Otherwise
// they would take parts that they must give up again, and the events of that would delay everybody's view.
const GATHER_STEP_MS = 30;
const MAX_GATHER_MS = 300;

/** Returns the value with which the worker at a seat asks for a part. */
export const partValue = (seat: bigint, adopted: boolean): string => `${seat}${adopted ? ADOPTED_MARK : ""}`;

/** Workers of 0.7.0 set no value. */
function parseValue(value: string): Taken {
  const adopted = value.endsWith(ADOPTED_MARK);
  const digits = adopted ? value.slice(0, -ADOPTED_MARK.length) : value;
  return { seat: /^\d+$/.test(digits) ? BigInt(digits) : 0n, adopted };
}

const holds = ({ kind, token }: WatchEvent) => Boolean(token) && ["present", "granted", "revoked"].includes(kind);
const frees = ({ kind, kept }: WatchEvent) => kind === "freed" || (kind === "ended" && !kept);

/** What a watch has told the worker at one seat. It may lag: only the locks keep two workers apart. */
export class View {
  readonly record = new FailureRecord();
  readonly #seats = new Set<bigint>();
  readonly #taken = new Map<string, Taken>();
  /** The places of the waiters, by part. */
  readonly #waiters = new Map<string, Set<bigint>>();
  #parts: readonly string[] = [];
  /** For each listed part, when it was listed or last became free, `#takes` then, and whether this worker held it. */
  #since = new Map<string, { at: number; takes: number; wasMine?: boolean }>();
  /** When another worker has last taken a part without adopting it. */
  #tookAt = -Infinity;
  /** How often other workers have done so. */
  #takes = 0;
  #isSynced = false;
  #syncedAt = 0;

  constructor(
    private readonly group: string,
    readonly seat: bigint,
  ) {}

  /** Sets the worker's parts. */
  list(now: number, parts: readonly string[]): void {
    this.#parts = parts;
    this.#since = new Map(parts.map((part) => [part, this.#since.get(part) ?? { at: now, takes: this.#takes }]));
  }

  apply(now: number, event: WatchEvent): void {
    const { kind, name } = event;
    const prefix = partName(this.group, "");
    if (kind === "reset") this.#reset();
    else if (kind === "synced") this.#sync(now);
    else if (name === seatName(this.group)) this.#applyToSeat(event);
    else if (name.startsWith(prefix)) this.#applyToPart(now, name.slice(prefix.length), event);
  }

  /** Applies the rule. Returns undefined while the view is incomplete or lacks the worker's own seat. */
  decide(now: number, mine: readonly Claim[], isResting: (part: string) => boolean): Decision | undefined {
    if (!this.#isSynced || !this.#seats.has(this.seat)) return undefined;
    const againMs = this.#syncedAt + Math.min(GATHER_STEP_MS * this.#seats.size, MAX_GATHER_MS) - now;
    if (againMs > 0 && this.#taken.size === 0) return { stop: [], take: [], adopt: [], queue: [], againMs };
    const seats = [...this.#seats].sort((a, b) => (a < b ? -1 : 1));
    return this.record.decide(now, {
      parts: this.#parts,
      seats,
      rank: seats.indexOf(this.seat),
      mine,
      taken: this.#taken,
      isListed: (part) => this.#since.has(part),
      isAwaited: (part) => this.#waiters.has(part),
      isResting,
      freeMs: (part) => now - (this.#since.get(part)?.at ?? now),
      takenSince: (part) => this.#takes - (this.#since.get(part)?.takes ?? this.#takes),
      quietMs: now - this.#tookAt,
      heldLast: (part) => !this.#taken.has(part) && Boolean(this.#since.get(part)?.wasMine),
    });
  }

  #reset(): void {
    this.#isSynced = false;
    this.#seats.clear();
    this.#taken.clear();
    this.#waiters.clear();
  }

  /** The watch does not say for how long the parts that it has not listed have been free. */
  #sync(now: number): void {
    [this.#isSynced, this.#syncedAt] = [true, now];
    for (const part of this.#parts) this.#since.set(part, { at: now, takes: this.#takes });
  }

  #applyToSeat(event: WatchEvent): void {
    if (holds(event)) this.#seats.add(event.token);
    else if (frees(event)) this.#seats.delete(event.token);
  }

  #applyToPart(now: number, part: string, event: WatchEvent): void {
    const { kind, place } = event;
    if (holds(event)) this.#grant(now, part, event);
    else if (frees(event)) this.#free(now, part);
    else if (kind === "left") this.#removeWaiter(part, place);
    else if (kind === "present" || kind === "queued") this.#addWaiter(part, place);
  }

  #grant(now: number, part: string, { value, place }: WatchEvent): void {
    const taken = parseValue(value);
    this.#taken.set(part, taken);
    if (!taken.adopted && taken.seat !== this.seat) [this.#tookAt, this.#takes] = [now, this.#takes + 1];
    this.#removeWaiter(part, place);
  }

  #free(now: number, part: string): void {
    const wasMine = this.#taken.get(part)?.seat === this.seat;
    this.#taken.delete(part);
    if (this.#since.has(part)) this.#since.set(part, { at: now, takes: this.#takes, wasMine });
  }

  #addWaiter(part: string, place: bigint): void {
    this.#waiters.getOrInsertComputed(part, () => new Set()).add(place);
  }

  #removeWaiter(part: string, place: bigint): void {
    const places = this.#waiters.get(part);
    if (places?.delete(place) && places.size === 0) this.#waiters.delete(part);
  }
}
