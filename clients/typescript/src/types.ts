import type { LockError, Revocation } from "./errors.js";

type Pem = string | Uint8Array;

export interface ClientOptions {
  /**
   * The members' HTTP addresses, as an array or with commas. The default is `LOCKD_URLS`, then the cluster of
   * `LOCKD_CONFIG` with its TLS settings and credential, and then `lockd dev`.
   */
  urls?: string | readonly string[] | undefined;
  /**
   * Turns on TLS. Each field is PEM data, or the path of a file that is read again for each new connection. The
   * defaults are `LOCKD_TLS_CA`, `LOCKD_TLS_CERT` and `LOCKD_TLS_KEY`.
   */
  tls?: { ca?: Pem | undefined; cert?: Pem | undefined; key?: Pem | undefined } | undefined;
  /**
   * The path of a file with the bearer credential, which is read again when it changes. The default is
   * `LOCKD_CREDENTIAL_FILE`. It needs TLS, except for loopback addresses.
   */
  credentialFile?: string | undefined;
  /** The `owner` of locks that name none. The default is the host's name and the process ID. */
  owner?: string | undefined;
  /** Receives warnings, such as that of a failed release. The default is `process.emitWarning`. */
  logger?: { warn(message: string): unknown } | undefined;
  /**
   * Is called after each wait and each hold, in the caller's context. A promise that it returns is not awaited. Its
   * errors go to the logger.
   */
  observer?: ((observation: Observation) => unknown) | undefined;
}

/** A wait or a hold that has ended. */
export interface Observation {
  kind: "wait" | "hold";
  /** The lock's name, or the first name of a set. */
  name: string;
  names: readonly string[];
  /** A hold is "released" or "lost". The other outcomes are those of a wait. */
  outcome: "granted" | "busy" | "canceled" | "failed" | "released" | "lost";
  /** When it began, in milliseconds since the epoch. */
  startMs: number;
  /** A hold ends when the caller begins the release. */
  durationMs: number;
}

export interface LockOptions {
  /** The time after which the lock is freed if its holder stops renewing it: 1 s to 24 h. The default is 10 s. */
  ttlMs?: number | undefined;
  /**
   * How long to wait for the lock, including the time to reach a server. 0 does not queue. Any other wait lasts at
   * least 50 ms, and leaving the queue may take up to a second more. By default only `signal` ends the wait.
   */
  waitMs?: number | undefined;
  /** The lock stays taken for this long after its grant, even if it is released or its holder dies. */
  atLeastMs?: number | undefined;
  /** The lock is revoked this long after its grant: `atLeastMs` to 30 days. By default it has no such limit. */
  atMostMs?: number | undefined;
  /** Makes the lock a semaphore for at most this many holders: 1 to 10,000. */
  seats?: number | undefined;
  /** Holds the lock together with other shared holders, and with nobody else. */
  shared?: boolean | undefined;
  /** Tells others who holds the lock: up to 255 bytes. */
  owner?: string | undefined;
  /** Text that others can read while the lock is held: up to 4,096 bytes. */
  value?: string | undefined;
  /** Ends the wait with its reason. It has no effect after the grant. */
  signal?: AbortSignal | undefined;
  /** Is called once if the lock is lost before its release. */
  onLost?: ((error: LockError) => unknown) | undefined;
}

/** The locks of a set are exclusive, and have no minimum or maximum time. */
export type LockSetOptions = Omit<LockOptions, "seats" | "shared" | "atLeastMs" | "atMostMs">;

export type GrabOptions = Pick<LockOptions, "value" | "signal"> & {
  /** How long to wait for the lock. The default is 0, which does not queue. */
  waitMs?: number | undefined;
};

/** The options of the module's `lock` and `using`. */
export type Options = LockOptions & {
  /**
   * The members' HTTP addresses, as an array or with commas. The default is `LOCKD_URLS`, then the cluster of
   * `LOCKD_CONFIG` with its TLS settings and credential, and then `lockd dev`.
   */
  urls?: string | string[] | undefined;
};

/** A lock that was granted. It is renewed until it is released or lost. */
export type Lock = AsyncDisposable & {
  /** The fencing token. Send it to the resource with each read and each write. */
  token: bigint;
  /** Reads the clock, so it is correct even while the event loop is blocked. Once false, it stays false. */
  held: boolean;
  /** Aborts when the lock is lost or released. */
  signal: AbortSignal;
  /**
   * Frees the lock. Call it when the work has stopped, also after a loss: a revoked lock passes on then. The first call
   * rejects with the code "lost" if the lock was lost before.
   */
  release(): Promise<void>;
};

/** What `lock` returns. */
export type Grant = Lock & {
  /** The seat of a semaphore's holder, from 1, and otherwise 0. The token is for that seat's resource. */
  seat: number;
};

/** Several locks that were granted together. They are released together, and losing one loses all. */
export type LockSet = Omit<Lock, "token"> & {
  /** The fencing token of each lock, in the order in which the names were given. */
  tokens: readonly bigint[];
};

/** What `using` runs while it holds a lock, or `usingAll` while it holds a set. */
export type Work<Result, Held = Grant> = (lock: Readonly<Held>) => Result | PromiseLike<Result>;

/**
 * The parts of `spread`: up to 100,000 names, of which a repeated one counts once. A function is called at the start
 * and then once in each TTL. It may return no parts, and a name that no lock can have is logged and skipped. If its
 * first call fails, `spread` rejects with that error. After a later failure, the worker logs the error and keeps its
 * last list. `spread` ends without waiting for the function.
 */
export type Parts = readonly string[] | (() => readonly string[] | PromiseLike<readonly string[]>);

/**
 * What `spread` runs for each part that this worker gets. `signal` aborts when the work must stop.
 *
 * If it returns earlier, the worker keeps the part. If it fails, the worker logs the error, keeps the lock, and calls
 * it again with backoff. At the fifth failure in a row, it releases the part, and lets the other workers go first.
 */
export type PartWork = (part: string, lock: Readonly<Lock>, signal: AbortSignal) => unknown;

export interface SpreadOptions {
  /** The time after which the parts of a dead worker pass to the others: 1 s to 24 h. The default is 10 s. */
  ttlMs?: number | undefined;
  /** Ends the call: it stops its parts, hands them over, and resolves. */
  signal?: AbortSignal | undefined;
}

/** Who held a lock at some moment during the query. Of several holders, it is the oldest. */
export interface Holder {
  token: bigint;
  owner: string;
  value: string;
  /** The length of the lock's queue at the servers. */
  waiters: number;
  /** The holder is gone, and the lock stays taken for the rest of its minimum time. */
  kept: boolean;
  /** The limit with which this holder asked for a semaphore, or 0. */
  seats: number;
  shared: boolean;
  seat: number;
  /** How many hold the lock, including this one. */
  holders: number;
}

export interface WatchOptions {
  /** The `cursor` of the event after which to go on. By default the watch begins with the present state. */
  cursor?: string | undefined;
  /** Ends the watch: the iteration rejects with its reason. */
  signal?: AbortSignal | undefined;
}

/** The events of the locks with a prefix. Leaving a `for await` loop closes it. */
export interface Watch extends AsyncIterableIterator<WatchEvent>, AsyncDisposable {
  /** Ends the iteration at once, and closes the connection. */
  close(): Promise<void>;
}

/**
 * A change of the grant or wait that `name` and `place` identify, or a mark in the stream. Fields that do not apply to
 * its kind are empty, 0 or undefined.
 */
export interface WatchEvent {
  /** Ignore kinds that you don't know: later servers may add some. */
  kind:
    | ("reset" | "present" | "synced" | "progress")
    | ("queued" | "left" | "granted" | "revoked" | "ended" | "freed")
    | (string & {});
  /** Where a watch goes on after this event. It is empty from "reset" until before "synced". */
  cursor: string;
  cause: string;
  name: string;
  place: bigint;
  /** 0 for a waiter. */
  token: bigint;
  session: bigint;
  owner: string;
  value: string;
  /** Nobody holds the lock, and it stays taken for its minimum time. */
  kept: boolean;
  /** The limit of holders with which a semaphore was asked for. */
  seats: number;
  shared: boolean;
  seat: number;
  revision: bigint;
  at?: Date;
  grantedAt?: Date;
  /** For a waiter and for "granted", how long it has waited; otherwise the age of the grant. */
  durationMs?: number;
  /** The maximum time for which a lock that is kept or revoked stays unavailable. */
  leftMs?: number;
  revocation?: Revocation;
}
