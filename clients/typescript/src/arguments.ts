// Checks what callers pass, so that a mistake fails its own call and never reaches the worker.

import { LockError } from "./errors.js";
import type { Request } from "./messages.js";
import { partName, seatName } from "./spread-view.js";
import type { LockOptions, Parts, PartWork, SpreadOptions, WatchOptions } from "./types.js";

const DAY_MS = 86_400_000;
const MAX_SEATS = 10_000;
const MAX_SET = 16;
const MAX_PARTS = 100_000;
const CONTROL_CHARACTER = /\p{Cc}/u;
const LONE_SURROGATE = /\p{Cs}/u;

export function wrongType(what: string, expected: string, given: unknown): TypeError {
  return new TypeError(`lockd: ${what} must be ${expected}, not ${given === null ? "null" : typeof given}`);
}

export function checkObject(what: string, given: unknown): void {
  if (typeof given !== "object" || given === null) throw wrongType(what, "an object", given);
}

export function checkFunction(what: string, given: unknown): void {
  if (typeof given !== "function") throw wrongType(what, "a function", given);
}

export function checkName(name: unknown): string {
  if (name === "") throw new LockError("refused", "the name is empty");
  return checkLabel("the name", name);
}

/** Checks a name or an owner. */
export function checkLabel(what: string, given: unknown): string {
  const label = checkText(what, given, 255);
  if (CONTROL_CHARACTER.test(label)) throw new LockError("refused", `${what} has a control character`);
  return label;
}

/** Text that the servers would refuse gets the same code here as it would from them. */
function checkText(what: string, text: unknown, maxBytes: number): string {
  if (typeof text !== "string") throw wrongType(what, "a string", text);
  const bytes = Buffer.byteLength(text);
  if (bytes > maxBytes) throw new LockError("refused", `${what} has ${bytes} bytes, and the limit is ${maxBytes}`);
  if (LONE_SURROGATE.test(text)) throw new LockError("refused", `${what} has a lone surrogate, so it is not Unicode`);
  return text;
}

function checkDuration(what: string, ms: unknown, min: number, max: number, range: string): number {
  if (typeof ms !== "number") throw wrongType(what, "a number", ms);
  if (!(ms >= min && ms <= max)) throw new RangeError(`lockd: ${what} is ${ms}, not ${range}`);
  return Math.ceil(ms);
}

export function checkTtl(ms: unknown): number {
  return checkDuration("ttlMs", ms, 1000, DAY_MS, "1 s to 24 h");
}

/** A signal may come from another realm or from a polyfill, so its class says nothing. */
function checkSignal(signal: AbortSignal | undefined): void {
  if (signal != null && !(typeof signal.addEventListener === "function" && "aborted" in signal)) {
    throw wrongType("signal", "an AbortSignal", signal);
  }
}

function checkMaximumTime({ atLeastMs, atMostMs }: LockOptions): number | undefined {
  if (atMostMs == null) return undefined;
  const min = Math.max(atLeastMs ?? 0, 1);
  return checkDuration("atMostMs", atMostMs, min, 30 * DAY_MS, `${min} ms to 30 days`);
}

function checkSeats({ seats, shared }: LockOptions): number | undefined {
  if (seats == null) return undefined;
  if (typeof seats !== "number") throw wrongType("seats", "a number", seats);
  if (!Number.isInteger(seats) || seats < 1 || seats > MAX_SEATS) {
    throw new RangeError(`lockd: seats is ${seats}, not an integer from 1 to ${MAX_SEATS}`);
  }
  if (shared) throw new TypeError("lockd: seats and shared exclude each other: a shared lock has no limit of holders");
  return seats;
}

function checkShared({ shared }: LockOptions): true | undefined {
  if (shared != null && typeof shared !== "boolean") throw wrongType("shared", "a boolean", shared);
  return shared || undefined;
}

function checkNames(given: unknown): string[] {
  if (!Array.isArray(given)) throw wrongType("the names", "an array", given);
  if (given.length < 1 || given.length > MAX_SET) {
    throw new RangeError(`lockd: a set has 1 to ${MAX_SET} names, not ${given.length}`);
  }
  const names = Array.from(given, checkName);
  const repeated = names.find((name, index) => names.indexOf(name) < index);
  if (repeated) throw new LockError("refused", `the set has the name ${repeated} more than once`);
  return names;
}

export interface SpreadRequest {
  group: string;
  /** An array is checked already, and the result of a function is not. */
  parts: Parts;
  work: PartWork;
  ttlMs: number;
}

export function checkSpread(group: string, parts: Parts, work: PartWork, options: SpreadOptions): SpreadRequest {
  if (checkLabel("the group", group) === "") throw new LockError("refused", "the group is empty");
  checkFunction("the work of spread", work);
  const { ttlMs } = checkRequest(seatName(group), { ttlMs: options.ttlMs, signal: options.signal }, "");
  if (typeof parts === "function") return { group, parts, work, ttlMs };
  const { parts: list, invalid } = checkParts(group, parts);
  if (invalid.length > 0) throw invalid[0];
  if (list.length === 0) throw new RangeError("lockd: the list of parts is empty");
  return { group, parts: list, work, ttlMs };
}

/** Treats the list as a set. Returns its valid names, and an error for each other one. */
export function checkParts(group: string, given: unknown): { parts: string[]; invalid: unknown[] } {
  if (!Array.isArray(given)) throw wrongType("the parts", "an array", given);
  const [parts, invalid] = [new Set<string>(), [] as unknown[]];
  for (const [index, part] of given.entries()) {
    try {
      parts.add(checkPart(group, part, index));
    } catch (error) {
      invalid.push(error);
    }
    if (parts.size + invalid.length > MAX_PARTS) {
      throw new RangeError(`lockd: a group has at most ${MAX_PARTS} parts, not ${given.length}`);
    }
  }
  if (invalid.length > 0 && parts.size === 0) throw invalid[0]; // the query is wrong, not one of its rows
  return { parts: [...parts], invalid };
}

function checkPart(group: string, part: unknown, index: number): string {
  if (typeof part !== "string") throw wrongType(`the part at index ${index}`, "a string", part);
  if (part === "") throw new LockError("refused", `the part at index ${index} is empty`);
  checkLabel(`the lock name of the part ${JSON.stringify(part)}`, partName(group, part));
  return part;
}

export function checkWatch(prefix: unknown, options: WatchOptions): void {
  checkLabel("the prefix", prefix);
  checkLabel("the cursor", options.cursor ?? "");
  checkSignal(options.signal);
}

export function checkRequest(name: unknown, options: LockOptions, defaultOwner: string): Request {
  const { signal, onLost } = options;
  if (onLost != null) checkFunction("onLost", onLost);
  checkSignal(signal);
  return {
    name: checkName(name),
    shared: checkShared(options),
    seats: checkSeats(options),
    ttlMs: checkTtl(options.ttlMs ?? 10_000),
    waitMs: checkDuration("waitMs", options.waitMs ?? Infinity, 0, Infinity, "0 or more"),
    atLeastMs: checkDuration("atLeastMs", options.atLeastMs ?? 0, 0, DAY_MS, "0 to 24 h"),
    atMostMs: checkMaximumTime(options),
    owner: options.owner == null ? defaultOwner : checkLabel("the owner", options.owner),
    value: checkText("the value", options.value ?? "", 4096),
  };
}

export function checkSetRequest(given: unknown, options: LockOptions, defaultOwner: string): Request {
  const names = checkNames(given);
  const request = checkRequest(names[0], options, defaultOwner);
  for (const option of ["seats", "shared", "atLeastMs", "atMostMs"] as const) {
    if (request[option]) throw new TypeError(`lockd: a set of locks can't have the option ${option}`);
  }
  return { ...request, names };
}
