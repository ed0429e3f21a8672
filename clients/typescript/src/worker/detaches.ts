// For locks that outlive their process: "Grab" in docs/reference/clients.md.

import type { Instant } from "../clock.js";
import type { Problem } from "../errors.js";
import { Timer } from "./agenda.js";
import type { Context } from "./context.js";
import type { Call, Dispatcher } from "./dispatcher.js";
import type { Member } from "./members.js";
import {
  causeOf,
  detachRequest,
  fieldsOf,
  type HttpRequest,
  parseFailure,
  REFUSAL_PATIENCE_MS,
  RETRY_MS,
  type Reply,
} from "./protocol.js";

const MAX_CALLS = 16;
/** The timeout for locks keeps doubling while members are silent, and would outlast the ticket. */
const MAX_TIMEOUT_MS = 5000;
/** For how long a detach is retried while the ticket's renewals succeed. */
const PATIENCE_MS = 10_000;

export type DetachOutcome =
  | { type: "detached"; sent: Instant }
  | { type: "unsupported" }
  | { type: "refused"; problem: Problem }
  | { type: "failed"; reason: string };

/** The attempt to detach one grant. */
export interface Detach {
  request: HttpRequest;
  retry: Timer;
  onEnd(outcome: DetachOutcome): void;
  /** The time of the first failure. */
  failedAt: number;
  /** Since when all answers have been refusals. */
  refusedAt: number;
}

/** Detaches the tickets of grabs. No batch takes that request, so each ticket needs a call of its own. */
export class Detaches {
  readonly #open = new Set<Detach>();
  readonly #due = new Set<Detach>();
  #inFlight = 0;

  constructor(
    private readonly context: Context,
    private readonly dispatcher: Dispatcher,
  ) {}

  /** Calls `onEnd` once, unless the attempt is stopped. */
  start(ticket: string, ttlMs: number, onEnd: Detach["onEnd"]): Detach {
    const request = detachRequest(ticket, ttlMs);
    const retry = new Timer(() => this.#due.add(detach));
    const detach: Detach = { request, retry, onEnd, failedAt: Infinity, refusedAt: Infinity };
    this.#open.add(detach);
    this.#due.add(detach);
    return detach;
  }

  stop(detach: Detach): void {
    this.#open.delete(detach);
    this.#due.delete(detach);
    this.context.agenda.clear(detach.retry);
  }

  takeCalls(): Call[] {
    const calls: Call[] = [];
    for (const detach of this.#due) {
      if (this.#inFlight === MAX_CALLS) break;
      this.#due.delete(detach);
      calls.push(this.#launch(detach));
    }
    return calls;
  }

  #launch(detach: Detach): Call {
    const { members, now } = this.context;
    const [member, timeoutMs] = [members.current, Math.min(members.timeoutMs, MAX_TIMEOUT_MS)];
    const sent = { steady: now.steady, sleepless: now.sleepless };
    this.#inFlight++;
    const finish = (reply: Reply) => {
      this.#inFlight--;
      if (reply.timedOut) members.lengthenTimeout(timeoutMs);
      if (this.#open.has(detach)) this.#land(detach, member, sent, reply);
    };
    return { ...detach.request, member, timeoutMs, finish };
  }

  #land(detach: Detach, member: Member, sent: Instant, reply: Reply): void {
    const { agenda, now } = this.context;
    const isDetached = reply.status === 200 && fieldsOf(reply.json).status === "OK";
    const outcome = isDetached ? { type: "detached" as const, sent } : noteFailure(detach, reply, now.steady);
    if (outcome) {
      this.stop(detach);
      detach.onEnd(outcome);
    } else {
      agenda.set(detach.retry, now.steady + RETRY_MS);
      this.dispatcher.leave(member, parseFailure(reply));
    }
  }
}

/** Returns how the attempt ends, or undefined if it is to be retried. */
function noteFailure(detach: Detach, reply: Reply, now: number): DetachOutcome | undefined {
  const [{ kind, message, denial }, cause] = [parseFailure(reply), causeOf(reply)];
  detach.failedAt = Math.min(detach.failedAt, now);
  detach.refusedAt = kind === "refusal" ? Math.min(detach.refusedAt, now) : Infinity;
  const isRefused = now >= detach.refusedAt + REFUSAL_PATIENCE_MS;
  const isBlocked = [404, 405, 501].includes(reply.status) || (reply.status === 403 && !cause);
  if (cause === "UNKNOWN_SESSION" || cause === "STALE_TOKEN")
    return { type: "failed", reason: "it was lost or revoked" };
  if (cause === "UNSUPPORTED" || (isRefused && isBlocked)) return { type: "unsupported" };
  if (isRefused) return { type: "refused", problem: { code: "refused", detail: message, denied: Boolean(denial) } };
  return now >= detach.failedAt + PATIENCE_MS ? { type: "failed", reason: message } : undefined;
}
