// What the caller's thread and the worker send to each other. All of it is plain data that has been validated.

import type { Problem, Revocation } from "./errors.js";
import type { Holder } from "./types.js";

export type Pem = { text: string } | { path: string };

export interface Settings {
  /** Each has a scheme, and no slash at its end. */
  urls: string[];
  tls: { ca?: Pem; cert?: Pem; key?: Pem };
}

export interface CredentialFile {
  path: string;
  /** The option or variable that has named it. */
  setting: string;
  /** Its last good content. */
  value?: string;
  /** The last two credentials that a member has accepted, the later one first. */
  accepted?: string[];
}

/** What a thread knows of a cluster. */
export interface Remembered {
  /** For each distinct host in the order of the URLs, if it has been looked up. */
  addresses: (string[] | undefined)[];
  identity: string[];
}

export interface Request {
  /** For a set, the first of `names`. */
  name: string;
  names?: string[];
  seats?: number;
  shared?: true;
  ttlMs: number;
  waitMs: number;
  atLeastMs: number;
  atMostMs?: number;
  /** The TTL with which the ticket of a grab is detached after its grant. */
  grabTtlMs?: number;
  owner: string;
  value: string;
}

/** Returns what messages call a lock or a set. */
export function subjectOf({ name, names }: Pick<Request, "name" | "names">): string {
  return names ? `[${names.join(", ")}]` : name;
}

/** A command for one client's scheduler. The last two say that the callers' event loop is blocked, and runs again. */
export type Command = OperationCommand | { type: "withdraw" } | { type: "resume" };

/** `id` names an operation: a lock, a query, or the closing of the client. */
export type OperationCommand =
  /** The limit of the wait counts from `calledAt`, which is on the steady clock. */
  | { type: "acquire"; id: number; request: Request; lease: SharedArrayBuffer; calledAt: number }
  /** The caller's work has returned. */
  | { type: "release"; id: number }
  /** The caller of a grab has its token, so the detached ticket is forgotten. */
  | { type: "handOver"; id: number }
  /** The client is closed, and the caller's work may still be running. */
  | { type: "surrender"; id: number }
  /** The caller has stopped waiting, and will not be told of a grant. */
  | { type: "cancel"; id: number }
  /** The caller has found that the lease is over. */
  | { type: "expire"; id: number }
  /** Asks who holds the lock, or with a token, releases it. */
  | { type: "query"; id: number; name: string; token?: string }
  | { type: "close"; id: number };

/** News of an operation. Each operation's last news is "ended". */
export type News =
  /** The caller has the lock only if it takes the `offer` from its lease. If it is too late, another grant may come. */
  | { type: "granted"; id: number; offer: number; token: string; seat: number; tokens: string[]; isDetached: boolean }
  /** Comes once, after the first renewal. */
  | { type: "renewed"; id: number }
  | { type: "lost"; id: number; reason: string; revocation?: Revocation }
  | { type: "ended"; id: number; problem?: Problem; holder?: Holder };

export type Report =
  | News
  | { type: "warning"; message: string }
  /** A caller has not taken its grant, and all waiters are withdrawn until the order "resume" answers this. */
  | { type: "blocked" }
  /** What is known of the credential has changed. Watches and the next scheduler go on from it. */
  | { type: "credential"; file: CredentialFile }
  /** Watches and the next worker go on from this, too. */
  | { type: "directory"; remembered: Remembered }
  /** The scheduler has nothing to do and may be dropped. Its successor should begin with `member`. */
  | { type: "idle"; member: number };

export type Order =
  | {
      type: "open";
      client: number;
      settings: Settings;
      member: number;
      remembered: Remembered;
      credential?: CredentialFile;
    }
  | { type: "command"; client: number; command: Command }
  | { type: "resume" }
  /** The CAs that the caller's thread trusts by default. */
  | { type: "trust"; certificates: string[] }
  | { type: "drop"; client: number }
  /** The process is about to exit. The worker notifies `done` when it has no ticket left to release. */
  | { type: "exit"; done: SharedArrayBuffer };

/** `sentAt` is the reading of the sender's steady clock. */
export type ToWorker = Order & { sentAt: number };

export type FromWorker =
  | { type: "ready" }
  | { type: "reports"; client: number; reports: Report[] }
  /** The worker has had no scheduler for a while. */
  | { type: "vacant" };
