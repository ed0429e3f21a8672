// The module's functions. Calls with the same addresses and the same environment share a client.

import { Client, emitWarning, runLocked, type UsingArguments } from "./client.js";
import {
  checkKeys,
  GRAB_KEYS,
  type Keys,
  keysOf,
  LOCK_KEYS,
  SET_KEYS,
  SPREAD_KEYS,
  WATCH_KEYS,
  withUrls,
} from "./options.js";
import { findConfigPath, readEnvironment, splitAddresses } from "./settings.js";
import type {
  GrabOptions,
  Grant,
  Holder,
  LockOptions,
  LockSet,
  LockSetOptions,
  Options,
  Parts,
  PartWork,
  SpreadOptions,
  Watch,
  WatchOptions,
  Work,
} from "./types.js";

type SetOptions = LockSetOptions & Pick<Options, "urls">;

const MAX_CLIENTS = 64;
const KEYS = {
  lock: withUrls(LOCK_KEYS),
  set: withUrls(SET_KEYS),
  spread: withUrls(SPREAD_KEYS),
  watch: withUrls(WATCH_KEYS),
  grab: withUrls(GRAB_KEYS),
  release: withUrls(keysOf()),
  holder: withUrls(keysOf()),
};

const clients = new Map<string, Client>();

/** Takes the lock, and renews it until it is released. Rejects with a LockError, or with the signal's reason. */
export async function lock(name: string, options: Options = {}): Promise<Readonly<Grant>> {
  return clientFor(options, KEYS.lock).lock(name, withoutUrls(options));
}

/**
 * Is `lock` for 1 to 16 distinct names: the caller gets all or none. The names are taken in byte order, so sets can't
 * deadlock each other. Earlier names are held while later ones are awaited.
 */
export async function lockAll(names: readonly string[], options: SetOptions = {}): Promise<Readonly<LockSet>> {
  return clientFor(options, KEYS.set).lockAll(names, withoutUrls(options));
}

/**
 * Takes the lock, runs `work`, releases the lock, and returns the result of `work`. It rejects with the error of `work`
 * if there is one, and otherwise with the code "lost" if the lock was lost meanwhile.
 */
export function using<Result>(name: string, work: Work<Result>): Promise<Result>;
export function using<Result>(name: string, options: Options | undefined, work: Work<Result>): Promise<Result>;
export function using<Result>(name: string, ...rest: UsingArguments<Options, Result>): Promise<Result> {
  return runLocked((options) => lock(name, options), rest);
}

/** Is `using` for the locks of `lockAll`. */
export function usingAll<Result>(names: readonly string[], work: Work<Result, LockSet>): Promise<Result>;
export function usingAll<Result>(
  names: readonly string[],
  options: SetOptions | undefined,
  work: Work<Result, LockSet>,
): Promise<Result>;
export function usingAll<Result>(
  names: readonly string[],
  ...rest: UsingArguments<SetOptions, Result, LockSet>
): Promise<Result> {
  return runLocked((options) => lockAll(names, options), rest);
}

/** Takes the lock, and returns its token. It is not renewed, and stays taken until `release`, or for `ttlMs`. */
export async function grab(
  name: string,
  ttlMs: number,
  options: GrabOptions & Pick<Options, "urls"> = {},
): Promise<bigint> {
  const client = clientFor(options, KEYS.grab);
  return client.grab(name, ttlMs, { waitMs: options.waitMs, value: options.value, signal: options.signal });
}

/** Frees the lock if it is held with the token, whichever process has taken it. See `Client.release`. */
export async function release(
  name: string,
  token: bigint | string,
  options: Pick<Options, "urls"> = {},
): Promise<void> {
  return clientFor(options, KEYS.release).release(name, token);
}

/**
 * Shares the parts evenly among all workers that call it with this group, and runs `work` for each part of this one.
 * A part that stays free, for example because the lists differ, is taken within about 2 s by a worker that lists it.
 *
 * It outlives outages, revocations and errors of `work`, which it logs. It resolves after `signal` has aborted, and
 * rejects if the servers refuse a request. It settles only when all calls of `work` have returned.
 */
export async function spread(
  group: string,
  parts: Parts,
  work: PartWork,
  options: SpreadOptions & Pick<Options, "urls"> = {},
): Promise<void> {
  return clientFor(options, KEYS.spread).spread(group, parts, work, { ttlMs: options.ttlMs, signal: options.signal });
}

/** Returns who holds the lock, or undefined if it is free. The answer may be out of date when it arrives. */
export async function holder(name: string, options: Pick<Options, "urls"> = {}): Promise<Holder | undefined> {
  return clientFor(options, KEYS.holder).holder(name);
}

/** Returns the present state of the locks whose names have the prefix, and then all their events. */
export function watch(prefix = "", options: WatchOptions & Pick<Options, "urls"> = {}): Watch {
  return clientFor(options, KEYS.watch).watch(prefix, { cursor: options.cursor, signal: options.signal });
}

function withoutUrls(options: Options): LockOptions {
  const { ttlMs, waitMs, atLeastMs, atMostMs, seats, shared, owner, value, signal, onLost } = options;
  return { ttlMs, waitMs, atLeastMs, atMostMs, seats, shared, owner, value, signal, onLost };
}

function clientFor(options: Pick<Options, "urls">, keys: Keys): Client {
  checkKeys(options, keys, emitWarning);
  let urls = options.urls == null ? undefined : splitAddresses(options.urls);
  if (urls?.length === 0) urls = undefined;
  const environment = readEnvironment();
  const key = JSON.stringify([urls, environment, findConfigPath(urls, environment.urls)]);
  let client = clients.get(key);
  if (!client) {
    client = new Client({ urls });
    // A client that is forgotten keeps its locks, and gives up its connections when it has become idle.
    if (clients.size === MAX_CLIENTS) clients.clear();
    clients.set(key, client);
  }
  return client;
}
