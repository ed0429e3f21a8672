// Locks that outlive their process: one process grabs a lock, and another releases it by its name and token.

import { checkRequest, checkTtl, wrongType } from "./arguments.js";
import type { Request } from "./messages.js";
import type { GrabOptions } from "./types.js";

/**
 * If a ticket had the grab's TTL from the start, a process that died while it was queued would block the lock for that
 * long. So it gets that TTL only after its grant, when it is detached.
 */
const MAX_TICKET_TTL_MS = 10_000;

export function checkGrab(name: string, ttlMs: number, { waitMs, value, signal }: GrabOptions, owner: string): Request {
  const grabTtlMs = checkTtl(ttlMs);
  const options = { ttlMs: Math.min(grabTtlMs, MAX_TICKET_TTL_MS), waitMs: waitMs ?? 0, value, signal };
  return { ...checkRequest(name, options, owner), grabTtlMs };
}

/** Returns the token in decimal. A number is refused, because it may have been rounded to another token. */
export function checkToken(token: unknown): string {
  if (typeof token !== "bigint" && typeof token !== "string") {
    throw wrongType("the token", "a bigint or a decimal string", token);
  }
  const text = String(token);
  if (!/^[1-9]\d{0,19}$/.test(text) || BigInt(text) >= 2n ** 64n) {
    throw new RangeError(`lockd: the token is ${JSON.stringify(text)}, not an integer from 1 to 2^64 - 1`);
  }
  return text;
}
