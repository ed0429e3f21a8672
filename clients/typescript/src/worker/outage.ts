import type { Members } from "./members.js";
import { type Failure, patienceMs } from "./protocol.js";

/** How long a waiter is retried while a lookup is pending, however short its TTL is. */
const LOOKUP_PATIENCE_MS = patienceMs(Infinity);

/** The failures that a request has met since its last answer. */
export class Outage {
  #failures = 0;
  #since = Infinity;
  /** The message of a limit at which the request was refused. It explains more than the faults of other members. */
  #limit: string | undefined;

  constructor(private readonly members: Members) {}

  get hasBegun(): boolean {
    return this.#failures > 0;
  }

  /** Each failure moves the client past a member, so as many failures as members mean that all have failed. */
  get isTotal(): boolean {
    return this.#failures >= this.members.all.length;
  }

  get isAtLimit(): boolean {
    return this.#limit !== undefined;
  }

  add({ kind, message }: Failure, now: number): void {
    this.#failures++;
    this.#since = Math.min(this.#since, now);
    if (kind === "limit") this.#limit = message;
  }

  end(): void {
    this.#failures = 0;
    this.#since = Infinity;
    this.#limit = undefined;
  }

  /** Tells whether all members have failed, and none has answered for `ms`, counted from `start` at the earliest. */
  hasLasted(ms: number, start: number, now: number): boolean {
    const isResolving = !this.isAtLimit && this.members.all.some(({ isResolving }) => isResolving);
    return this.isTotal && now - Math.max(this.#since, start) >= (isResolving ? LOOKUP_PATIENCE_MS : ms);
  }

  describe(): string {
    return this.#limit ?? this.members.describe();
  }
}
