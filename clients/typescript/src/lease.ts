import { type Instant, TICK_MS } from "./clock.js";

const STEADY = 0;
const SLEEPLESS = 1;

/**
 * A lock's deadline on both clocks. It is in shared memory, which the worker writes, so that a caller whose event loop
 * is blocked sees renewals and losses without reading messages. A new lease is over until it is first extended.
 */
export class Lease {
  readonly #ends: BigInt64Array;

  constructor(readonly memory = new SharedArrayBuffer(2 * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.#ends = new BigInt64Array(memory);
  }

  /** The deadline on the steady clock. */
  get end(): number {
    return Number(Atomics.load(this.#ends, STEADY));
  }

  isOver(now: Instant): boolean {
    return now.steady >= this.end || now.sleepless >= Number(Atomics.load(this.#ends, SLEEPLESS));
  }

  extend(sent: Instant, leaseMs: number): void {
    Atomics.store(this.#ends, SLEEPLESS, BigInt(Math.floor(sent.sleepless + leaseMs - TICK_MS)));
    Atomics.store(this.#ends, STEADY, BigInt(Math.floor(sent.steady + leaseMs - TICK_MS)));
  }

  revoke(): void {
    Atomics.store(this.#ends, STEADY, 0n);
  }
}
