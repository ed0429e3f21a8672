import type { Context } from "./context.js";
import type { Call, Dispatcher } from "./dispatcher.js";
import type { Member } from "./members.js";
import { causeOf, detachRequest, type Failure, NONE, parseFailure, type Reply } from "./protocol.js";

/** A grab that has yet to ask for its lock. After `checked` or `failed`, it has to be submitted again. */
interface Asker {
  /** The longest that its call may take. */
  readonly timeoutMs: number;
  checked(canDetach: boolean): void;
  failed(failure: Failure): void;
}

/**
 * Finds out whether the cluster can detach tickets, by a detach of session 0. For a waiter this is a call like its
 * others, so an outage that spans both is reported no later than without the check.
 */
export class DetachCheck {
  /** A response has shown that the cluster has the call. */
  canDetach = false;
  readonly #due = new Set<Asker>();
  /** The askers that share a call, for each that expects its answer. */
  readonly #carriers = new Map<Asker, Asker[]>();

  constructor(
    private readonly context: Context,
    private readonly dispatcher: Dispatcher,
  ) {}

  submit(asker: Asker): void {
    this.#due.add(asker);
  }

  withdraw(asker: Asker): void {
    this.#due.delete(asker);
    this.#carriers.delete(asker);
  }

  takeCalls(): Call[] {
    if (this.#due.size === 0) return [];
    const { current: member, timeoutMs: promptTimeoutMs } = this.context.members;
    const askers = [...this.#due];
    this.#due.clear();
    for (const asker of askers) this.#carriers.set(asker, askers);
    const timeoutMs = askers.reduce((ms, asker) => Math.min(ms, asker.timeoutMs), promptTimeoutMs);
    const finish = (reply: Reply) => {
      if (reply.timedOut) this.context.members.lengthenTimeout(promptTimeoutMs);
      this.#land(askers, member, reply);
    };
    return [{ ...detachRequest(NONE, 1000), member, timeoutMs, finish }];
  }

  #land(askers: Asker[], member: Member, reply: Reply): void {
    const failure = parseFailure(reply);
    const isAnswer = (failure.kind === "refusal" && failure.denial !== "identity") || reply.status === 200;
    if (isAnswer) {
      this.canDetach = causeOf(reply) === "UNKNOWN_SESSION";
      member.error = undefined;
      member.heardAt = this.context.now.steady;
    } else {
      this.dispatcher.leave(member, failure);
    }
    for (const asker of askers) {
      if (this.#carriers.get(asker) !== askers) continue;
      this.#carriers.delete(asker);
      if (isAnswer) asker.checked(this.canDetach);
      else asker.failed(failure);
    }
  }
}
