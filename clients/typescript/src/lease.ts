import { type Instant, TICK_MS } from "./clock.js";

const STEADY = 0;
const SLEEPLESS = 1;
const OFFER = 2;

/**
 * A lock's deadline on both clocks. It is in shared memory, which the worker writes, so that a caller whose event loop
 * is blocked sees renewals and losses without reading messages. A new lease is over until it is first extended.
 */
export class Lease {
  readonly #cells: BigInt64Array;

  constructor(readonly memory = new SharedArrayBuffer(3 * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.#cells = new BigInt64Array(memory);
  }

  /** The deadline on the steady clock. */
  get end(): number {
    return Number(Atomics.load(this.#cells, STEADY));
  }

  isOver(now: Instant): boolean {
    return now.steady >= this.end || now.sleepless >= Number(Atomics.load(this.#cells, SLEEPLESS));
  }

  extend(sent: Instant, leaseMs: number): void {
    Atomics.store(this.#cells, SLEEPLESS, BigInt(Math.floor(sent.sleepless + leaseMs - TICK_MS)));
    Atomics.store(this.#cells, STEADY, BigInt(Math.floor(sent.steady + leaseMs - TICK_MS)));
  }

  /** Offers a grant to the caller. Each grant of one lease has another positive number. */
  offer(number: number): void {
    Atomics.store(this.#cells, OFFER, BigInt(number));
  }

  /** The caller takes a grant with this, and the worker takes it back. It returns true only to the first of them. */
  take(number: number): boolean {
    const offer = BigInt(number);
    return Atomics.compareExchange(this.#cells, OFFER, offer, 0n) === offer;
  }

  revoke(): void {
    Atomics.store(this.#cells, STEADY, 0n);
  }
}
