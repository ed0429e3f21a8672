import { hostname } from "node:os";
import { Acquisition, type Holding, type Prover, proveLock, proveSet } from "./acquisition.js";
import {
  checkFunction,
  checkLabel,
  checkName,
  checkObject,
  checkRequest,
  checkSetRequest,
  checkSpread,
  checkWatch,
} from "./arguments.js";
import { runIsolated } from "./callbacks.js";
import { Channel } from "./channel.js";
import { errorOf, type Problem } from "./errors.js";
import { checkGrab, checkToken } from "./handover.js";
import type { Request } from "./messages.js";
import { Directory } from "./names.js";
import {
  CLIENT_KEYS,
  checkKeys,
  GRAB_KEYS,
  type Keys,
  LOCK_KEYS,
  SET_KEYS,
  SPREAD_KEYS,
  WATCH_KEYS,
} from "./options.js";
import { findConfig, findCredential, findSettings } from "./settings.js";
import { Spread } from "./spread.js";
import { Stopwatch } from "./stopwatch.js";
import type {
  ClientOptions,
  GrabOptions,
  Grant,
  Holder,
  Lock,
  LockOptions,
  LockSet,
  LockSetOptions,
  Parts,
  PartWork,
  SpreadOptions,
  Watch,
  WatchOptions,
  Work,
} from "./types.js";
import { type Host, Watcher } from "./watcher.js";

/**
 * A client of one cluster. Its locks share connections and renewals. It connects when it is first used.
 *
 * Up to 1,000 of its callers for one name wait in the servers' queue, and the others wait in the process. Once its
 * identity uses over half of a quota of sessions or waiters, only the first caller for each name is queued there.
 */
export class Client implements AsyncDisposable {
  readonly #channel: Channel;
  readonly #owner: string;
  readonly #observer: ClientOptions["observer"];
  readonly #closed = new AbortController();
  readonly #host: Host;
  #closing: Promise<void> | undefined;

  constructor(options: ClientOptions = {}) {
    checkObject("the options", options);
    const warn = warnerFor(options.logger);
    checkKeys(options, CLIENT_KEYS, warn);
    this.#owner = checkLabel("the owner", options.owner ?? `${hostname()}:${process.pid}`);
    if (options.observer != null) checkFunction("observer", options.observer);
    this.#observer = options.observer;
    const config = findConfig(options);
    const settings = findSettings(options, config, warn);
    const credential = findCredential(options, config, settings, warn);
    const directory = Directory.of(settings.urls);
    this.#channel = new Channel(settings, directory, credential, warn);
    this.#host = { settings, directory, credential, warn, closed: this.#closed.signal };
  }

  /** Takes the lock, and renews it until it is released. Rejects with a LockError, or with the signal's reason. */
  async lock(name: string, options: LockOptions = {}): Promise<Readonly<Grant>> {
    this.#checkKeys("lock", options, LOCK_KEYS);
    return this.#acquire(checkRequest(name, options, this.#owner), options, proveLock);
  }

  /**
   * Is `lock` for 1 to 16 distinct names: the caller gets all or none. The names are taken in byte order, so sets can't
   * deadlock each other. Earlier names are held while later ones are awaited.
   */
  async lockAll(names: readonly string[], options: LockSetOptions = {}): Promise<Readonly<LockSet>> {
    this.#checkKeys("lock", options, SET_KEYS);
    return this.#acquire(checkSetRequest(names, options, this.#owner), options, proveSet);
  }

  #acquire<Proof>(request: Request, options: LockOptions, prove: Prover<Proof>): Promise<Holding<Proof>> {
    const stopwatch = this.#observer && new Stopwatch(this.#observer, request, this.#host.warn);
    let granted: Promise<Holding<Proof>>;
    try {
      this.#checkOpen();
      if (options.signal?.aborted) throw options.signal.reason;
      granted = new Acquisition(this.#channel, request, options, prove, stopwatch).granted;
    } catch (error) {
      granted = Promise.reject(error);
    }
    return stopwatch ? stopwatch.timeWait(granted, options.signal) : granted;
  }

  /**
   * Takes the lock, runs `work`, releases the lock, and returns the result of `work`. It rejects with the error of
   * `work` if there is one, and otherwise with the code "lost" if the lock was lost meanwhile.
   */
  using<Result>(name: string, work: Work<Result>): Promise<Result>;
  using<Result>(name: string, options: LockOptions | undefined, work: Work<Result>): Promise<Result>;
  using<Result>(name: string, ...rest: UsingArguments<LockOptions, Result>): Promise<Result> {
    return runLocked((options) => this.lock(name, options), rest);
  }

  /** Is `using` for the locks of `lockAll`. */
  usingAll<Result>(names: readonly string[], work: Work<Result, LockSet>): Promise<Result>;
  usingAll<Result>(
    names: readonly string[],
    options: LockSetOptions | undefined,
    work: Work<Result, LockSet>,
  ): Promise<Result>;
  usingAll<Result>(
    names: readonly string[],
    ...rest: UsingArguments<LockSetOptions, Result, LockSet>
  ): Promise<Result> {
    return runLocked((options) => this.lockAll(names, options), rest);
  }

  /**
   * Takes the lock, and returns its token. The lock is not renewed, and outlives this process. It stays taken until
   * `release`, or for `ttlMs`: 1 s to 24 h. Rejects as `lock` does. A call that is aborted frees the lock.
   */
  async grab(name: string, ttlMs: number, options: GrabOptions = {}): Promise<bigint> {
    this.#checkKeys("grab", options, GRAB_KEYS);
    const request = checkGrab(name, ttlMs, options, this.#owner);
    const { token, release } = await this.#acquire(request, { signal: options.signal }, proveLock);
    await release(); // the lock stays taken: its ticket is detached, or has a minimum time
    return token;
  }

  /**
   * Frees the lock if it is held with the token, whichever process has taken it. It also ends a minimum time. Rejects
   * with the code "lost" if the token is stale. After the code "unavailable", the lock may have been released.
   */
  async release(name: string, token: bigint | string): Promise<void> {
    await this.#query(checkName(name), checkToken(token));
  }

  /**
   * Shares the parts evenly among all workers that call it with this group, and runs `work` for each part of this one.
   * A part that stays free, for example because the lists differ, is taken within about 2 s by a worker that lists it.
   *
   * It outlives outages, revocations and errors of `work`, which it logs. It resolves after `signal` has aborted, and
   * rejects if the servers refuse a request. It settles only when all calls of `work` have returned.
   */
  async spread(group: string, parts: Parts, work: PartWork, options: SpreadOptions = {}): Promise<void> {
    this.#checkKeys("spread", options, SPREAD_KEYS);
    const request = checkSpread(group, parts, work, options);
    this.#checkOpen();
    await new Spread(this, request, this.#host.warn).run(this.#closed.signal, options.signal);
  }

  /** Returns who holds the lock, or undefined if it is free. The answer may be out of date when it arrives. */
  async holder(name: string): Promise<Holder | undefined> {
    return await this.#query(checkName(name));
  }

  async #query(name: string, token?: string): Promise<Holder | undefined> {
    this.#checkOpen();
    const { holder, problem } = await new Promise<{ holder?: Holder; problem?: Problem }>((resolve) => {
      const id = this.#channel.begin({
        receive(news) {
          if (news.type === "ended") resolve(news);
        },
        interrupt: (detail) => resolve({ problem: { code: "unavailable", detail } }),
      });
      this.#channel.send({ type: "query", id, name, token });
    });
    if (problem) throw Object.assign(errorOf(name, problem), { lockName: name }); // here the stack shows the caller
    return holder;
  }

  /**
   * Returns the present state of the locks whose names have the prefix, and then all their events. If a member fails,
   * it goes on at the next. The iteration rejects with the code "refused" if the servers or a proxy refuse it.
   */
  watch(prefix = "", options: WatchOptions = {}): Watch {
    this.#checkKeys("watch", options, WATCH_KEYS);
    checkWatch(prefix, options);
    this.#checkOpen();
    return new Watcher(this.#host, prefix, options);
  }

  /**
   * Ends all waits and watches, and frees all locks, which their holders see as a loss. It waits for the servers for at
   * most 2 s. The client is unusable afterwards.
   */
  close(): Promise<void> {
    this.#closed.abort(); // first, because closing runs the holders' callbacks
    this.#closing ??= this.#channel.close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #checkKeys(method: string, options: object, keys: Keys): void {
    if (Object(options).urls != null) throw new TypeError(`lockd: give urls to new Client, not to its ${method}`);
    checkKeys(options, keys, this.#host.warn);
  }

  #checkOpen(): void {
    if (this.#closed.signal.aborted) throw new Error("lockd: the client is closed");
  }
}

export type UsingArguments<Options, Result, Held = Grant> =
  [Work<Result, Held>] | [Options | undefined, Work<Result, Held>];

/** Implements `using` on a function that takes the lock. */
export async function runLocked<Options, Result, Held extends Pick<Lock, "release">>(
  take: (options?: Options) => Promise<Readonly<Held>>,
  given: UsingArguments<Options, Result, Held>,
): Promise<Result> {
  const [options, work] = given.length === 1 ? [undefined, given[0]] : given;
  checkFunction("the last argument of using", work);
  const lock = await take(options);
  let result: Result;
  try {
    result = await work(lock);
  } catch (error) {
    await lock.release().catch(() => {}); // a loss must not hide the error of the work
    throw error;
  }
  await lock.release();
  return result;
}

export function emitWarning(message: string): void {
  process.emitWarning(`lockd: ${message}`, "LockdWarning");
}

function warnerFor(logger: ClientOptions["logger"]): (message: string) => void {
  if (logger == null) return emitWarning;
  checkFunction("logger.warn", logger.warn);
  return (message) =>
    void runIsolated(
      () => logger.warn(`lockd: ${message}`),
      () => emitWarning(message),
    );
}
