// What a worker of `spread` remembers of the failures of its work. This does no I/O.

import { againIn, type Decision, decide, type Situation, STRIKES } from "./spread-rule.js";

/** A call that lasts this long is a success. Linux gives up a connection attempt after 127 s. */
export const PROOF_MS = 180_000;
const FIRST_BACKOFF_MS = 1000;
const MAX_BACKOFF_MS = 30_000;
const FIRST_TRIAL_MS = 60_000;
const MAX_DOUBLINGS = 4;

export class FailureRecord {
  /** In a row, for the parts that the worker holds or has given up. */
  readonly #failures = new Map<string, number>();
  /** How often it has queued for a part on trial, and when its next trials are due, once it has given up a part. */
  #trials: { count: number; queueAt: number; takeAt: number } | undefined;

  /** Notes the failure of a call. Returns the backoff without jitter, or 0 if the part must be released. */
  failed(now: number, part: string, tookMs: number): number {
    const count = (this.#failures.get(part) ?? 0) + 1;
    this.#failures.set(part, count);
    const backoffMs = Math.min(FIRST_BACKOFF_MS * 2 ** (count - 1), MAX_BACKOFF_MS);
    if (count % STRIKES) return Math.max(backoffMs - tookMs, FIRST_BACKOFF_MS);
    // If each release set the pause, a part that fails everywhere would prevent all trials.
    this.#trials ??= { count: 0, queueAt: now + FIRST_TRIAL_MS, takeAt: now + FIRST_TRIAL_MS };
    return 0;
  }

  /** Notes that a call has not failed within PROOF_MS. If the worker had given that part up, it counts as healed. */
  worked(part: string): void {
    if (this.#gaveUp(part)) {
      this.#failures.clear();
      this.#trials = undefined;
    }
    this.#failures.delete(part);
  }

  /** The worker will never see this part work, so a count of its failures would stay for ever. */
  freed(part: string): void {
    if (!this.#gaveUp(part)) this.#failures.delete(part);
  }

  keepOnly(isListed: (part: string) => boolean): void {
    for (const part of this.#failures.keys()) if (!isListed(part)) this.#failures.delete(part);
  }

  /** Applies the rule, and notes a trial. */
  decide(now: number, situation: Situation): Decision {
    const [failures, trials] = [this.#failures, this.#trials];
    if (!trials) return decide(situation, { failures, trial: 0, freeTrial: false });
    const trial = now >= trials.queueAt ? trials.count + 1 : 0;
    const decision = decide(situation, { failures, trial, freeTrial: now >= trials.takeAt });
    if (decision.trial) {
      failures.set(decision.trial, 2 * STRIKES - 1); // it counts as given up, and its next failure releases it
      if (decision.queue.length === 0) trials.takeAt = now + PROOF_MS;
      else [trials.count, trials.queueAt] = [trial, now + FIRST_TRIAL_MS * 2 ** Math.min(trial, MAX_DOUBLINGS)];
    }
    againIn(decision, trials.queueAt - now);
    return decision;
  }

  #gaveUp(part: string): boolean {
    return (this.#failures.get(part) ?? 0) >= STRIKES;
  }
}
