import type { Problem } from "../errors.js";
import { causeOf, fieldsOf, type HttpRequest, parseFailure, type Reply } from "./protocol.js";

/** A release by token. It is retried like a query, but must remember whether an attempt may have been executed. */
export class TokenRelease {
  readonly request: HttpRequest;
  #maybeExecuted = false;

  constructor(
    name: string,
    private readonly token: string,
  ) {
    this.request = { path: `/v1/locks/${encodeURIComponent(name)}/release`, body: JSON.stringify({ token }) };
  }

  /** Returns undefined if the reply says neither that the lock is released nor that the token is stale. */
  parse(reply: Reply): { problem?: Problem } | undefined {
    if (reply.status === 200 && fieldsOf(reply.json).status === "OK") return {};
    const cause = causeOf(reply);
    const isUnclear = reply.status !== 0 && parseFailure(reply).kind !== "refusal" && ["", "UNKNOWN"].includes(cause);
    if (isUnclear || reply.unanswered) this.#maybeExecuted = true;
    if (cause !== "STALE_TOKEN") return undefined;
    return { problem: { code: "lost", detail: `it is not held with token ${this.token}` } };
  }

  /** The refusal of a retry must not claim that nothing was done: it may be the effect of the first attempt. */
  explain(problem: Problem): Problem {
    if (!this.#maybeExecuted) return problem;
    const detail = `the outcome is not known: an attempt may have been executed (${problem.detail})`;
    return { code: "unavailable", detail };
  }
}
