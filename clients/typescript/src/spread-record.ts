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

  /** Notes that a call has not failed within PROOF_MS, and returns whether that changes the record. */
  worked(part: string): boolean {
    const count = this.#failures.get(part) ?? 0;
    if (count >= STRIKES) this.#failures.clear(); // it had given the part up, so it counts as healed
    this.#failures.delete(part);
    return count > 0;
  }

  /** Applies the rule, and notes a trial. */
  decide(now: number, situation: Situation): Decision {
    this.#prune(situation);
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

  /** The worker will never see a part work that has gone, so that part would keep it sick for ever. */
  #prune({ mine, isListed }: Situation): void {
    const claimed = new Set(this.#failures.size > 0 ? mine.map(({ part }) => part) : []);
    for (const [part, count] of this.#failures) {
      if (!isListed(part) || (count < STRIKES && !claimed.has(part))) this.#failures.delete(part);
    }
    if (this.#failures.size === 0) this.#trials = undefined;
  }
}
