import { type Request, subjectOf } from "../messages.js";
import { Timer } from "./agenda.js";
import type { Context } from "./context.js";
import type { Dispatcher } from "./dispatcher.js";
import type { Job } from "./job.js";
import { Outage } from "./outage.js";
import { type Answer, type Failure, type Item, patienceMs, RETRY_MS } from "./protocol.js";

const MAX_RETRY_TIME_MS = 60_000;
const MAX_BACKOFF_MS = 1000;

export interface Ending {
  ticket: string;
  request: Pick<Request, "name" | "names" | "ttlMs" | "grabTtlMs">;
  /** The ticket may have asked, and its caller has got no grant. The servers count that, and keep no minimum time. */
  unreported?: boolean;
  /** A detach of the ticket was started. Even one without an answer may have been executed. */
  mayBeDetached?: boolean;
  /** The ticket may be blocking others, so a failure deserves a warning. */
  matters?: boolean;
  /** Its caller has had the lock, and others of the client wait for it. */
  isAwaited?: boolean;
  /** Is called once: when the release is confirmed, or when every member has failed. */
  onSettled?: () => void;
}

/**
 * The tickets that are being ended. A release that fails is retried until its ticket has expired, but for a minute at
 * most unless its credential is refused.
 */
export class Releases {
  readonly #pending = new Set<Release>();

  constructor(
    private readonly context: Context,
    private readonly dispatcher: Dispatcher,
  ) {}

  get isEmpty(): boolean {
    return this.#pending.size === 0;
  }

  /** Tells whether each release is confirmed, or has failed at every member. */
  get areSettled(): boolean {
    for (const release of this.#pending) if (!release.isSettled) return false;
    return true;
  }

  start(ending: Ending): void {
    const release = new Release(this.context, this.dispatcher, ending, () => this.#pending.delete(release));
    this.#pending.add(release);
  }
}

class Release implements Job {
  isSettled = false;
  readonly #outage: Outage;
  readonly #retry = new Timer(() => this.dispatcher.submit(this, "prompt"));
  readonly #deadline = new Timer(() => this.#giveUp(this.#outage.describe()));
  readonly #expiresAt: number;
  #backoffMs = RETRY_MS;

  constructor(
    private readonly context: Context,
    private readonly dispatcher: Dispatcher,
    private readonly ending: Ending,
    private readonly onDone: () => void,
  ) {
    this.#outage = new Outage(context.members);
    const ttlMs = (ending.mayBeDetached && ending.request.grabTtlMs) || ending.request.ttlMs;
    this.#expiresAt = context.now.steady + ttlMs;
    context.agenda.set(this.#deadline, context.now.steady + Math.min(ttlMs, MAX_RETRY_TIME_MS));
    dispatcher.submit(this, "prompt");
  }

  get ticket(): string {
    return this.ending.ticket;
  }

  get timeoutMs(): number {
    return patienceMs(this.ending.request.ttlMs) / 4;
  }

  get isUrgent(): boolean {
    return this.ending.isAwaited ?? false;
  }

  item(): Item {
    return { action: this.ending.unreported ? "CANCEL" : "RELEASE", ticket: this.ticket };
  }

  answered({ state, message }: Answer): void {
    if (state === "RELEASED") this.#finish();
    else if (state === "INVALID") this.#giveUp(message);
    else this.failed({ kind: "limit", message });
  }

  failed(failure: Failure): void {
    const { agenda, now } = this.context;
    // Behind a single proxy, one stray error would count as the failure of all members. The caller would go on, and
    // its process might exit before the lock is released.
    const mayBeStray = failure.kind !== "limit" && !failure.isSilent && !this.#outage.hasBegun;
    this.#outage.add(failure, now.steady);
    // The servers are up, and keep the lock for its whole TTL unless a new credential comes.
    if (failure.denial === "identity") agenda.set(this.#deadline, this.#expiresAt);
    if (mayBeStray || !this.#outage.isTotal) {
      this.dispatcher.submit(this, "prompt");
      return;
    }
    if (!this.isSettled) this.#warn(`failed, and is retried in the background: ${this.#outage.describe()}`);
    this.#settle();
    agenda.set(this.#retry, now.steady + this.#backoffMs);
    this.#backoffMs = Math.min(2 * this.#backoffMs, MAX_BACKOFF_MS);
  }

  #giveUp(reason: string): void {
    this.#warn(`is given up, and the lock is freed by its TTL: ${reason}`);
    this.#finish();
  }

  #warn(what: string): void {
    const { matters, request } = this.ending;
    if (matters) this.context.report({ type: "warning", message: `the release of ${subjectOf(request)} ${what}` });
  }

  #settle(): void {
    if (this.isSettled) return;
    this.isSettled = true;
    this.ending.onSettled?.();
  }

  #finish(): void {
    this.context.agenda.clear(this.#retry);
    this.context.agenda.clear(this.#deadline);
    this.dispatcher.withdraw(this);
    this.onDone();
    this.#settle();
  }
}
