// Calls the work of one part again when it fails.

import { steady } from "./clock.js";
import { messageOf } from "./errors.js";
import { pause } from "./signals.js";
import { PROOF_MS } from "./spread-record.js";
import type { Lock } from "./types.js";

/** The work of one part under one grant. */
export interface Task {
  name: string;
  lock: Pick<Lock, "held">;
  signal: AbortSignal;
  work(): unknown;
  warn(message: string): void;
  /** Is called before each call of the work. */
  began(): void;
  /** Notes a failure. Returns the backoff without jitter, or 0 if the part must be released. */
  failed(tookMs: number): number;
}

/** Calls the work until it succeeds or must stop, and returns "failed" instead if the part must be released. */
export async function keepWorking(task: Task, clock = { now: steady, pause }): Promise<"ended" | "failed"> {
  const mustStop = () => task.signal.aborted || !task.lock.held; // `held` knows of a loss before the signal does
  for (let isFirst = true; !mustStop(); isFirst = false) {
    const began = clock.now();
    try {
      task.began();
      await task.work();
      break;
    } catch (error) {
      if (failsStop(task, error)) {
        task.warn(`the work of ${task.name} has failed while it was stopping: ${messageOf(error)}`);
      }
      if (mustStop()) break;
      const tookMs = clock.now() - began;
      const backoffMs = task.failed(tookMs);
      const outcome = backoffMs ? "and is called again" : "so its part is released";
      const { stack } = Object(error);
      const trace = (isFirst || tookMs >= PROOF_MS) && typeof stack === "string" ? `\n${stack}` : "";
      task.warn(`the work of ${task.name} has failed, ${outcome}: ${messageOf(error)}${trace}`);
      if (!backoffMs) return "failed";
      // The jitter keeps parts that have failed together from being called again together.
      await clock.pause(backoffMs * (1 - Math.random() / 2), task.signal);
    }
  }
  return "ended";
}

/** Whether an error has spoiled an orderly stop, as a failed checkpoint does. After a loss, errors are expected. */
function failsStop({ lock, signal }: Task, error: unknown): boolean {
  return signal.aborted && lock.held && error !== signal.reason && Object(error).name !== "AbortError";
}
