import { runIsolated } from "./callbacks.js";
import { steady } from "./clock.js";
import { LockError, messageOf } from "./errors.js";
import type { Request } from "./messages.js";
import type { Observation } from "./types.js";

/** Times the wait and then the hold of one lock or set for its client's observer. */
export class Stopwatch {
  #startMs = Date.now();
  #began = steady();

  constructor(
    private readonly observer: (observation: Observation) => unknown,
    private readonly request: Request,
    private readonly warn: (message: string) => void,
  ) {}

  /** Awaits the grant on the caller's behalf, so that the observer runs in the caller's context. */
  async timeWait<Held>(granted: Promise<Held>, signal: AbortSignal | undefined): Promise<Held> {
    try {
      const held = await granted;
      this.report("wait", "granted", steady());
      return held;
    } catch (error) {
      this.report("wait", outcomeOf(error, signal), steady());
      throw error;
    }
  }

  /** Reports the time until `ended`, which is a reading of the steady clock, and goes on counting from there. */
  report(kind: Observation["kind"], outcome: Observation["outcome"], ended: number): void {
    const { name, names = [name] } = this.request;
    const [startMs, durationMs] = [this.#startMs, ended - this.#began];
    this.#startMs += durationMs;
    this.#began = ended;
    void runIsolated(
      () => this.observer({ kind, name, names: [...names], outcome, startMs, durationMs }),
      (error) => this.warn(`the observer threw: ${messageOf(error)}`),
    );
  }
}

function outcomeOf(error: unknown, signal: AbortSignal | undefined): Observation["outcome"] {
  if (signal?.aborted && error === signal.reason) return "canceled";
  return error instanceof LockError && error.code === "busy" ? "busy" : "failed";
}
