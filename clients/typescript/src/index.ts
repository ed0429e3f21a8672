/// <reference lib="esnext.disposable" preserve="true" />
import os from "node:os";
import { Worker } from "node:worker_threads";
import { type Code, Ticket } from "./ticket.js";

/** `ttlMs` is 10000 by default. `waitMs: 0` does not queue; by default only `signal` ends the wait. */
export type Options = Partial<{ ttlMs: number; waitMs: number; signal: AbortSignal; urls: string | string[] }>;
/** `held` reads the clock. `signal` aborts when the lock is lost or released. `release` rejects if it was lost. */
export type Lock = AsyncDisposable & { token: bigint; held: boolean; signal: AbortSignal; release(): Promise<void> };
export class LockError extends Error {
  constructor(readonly code: Code, detail: string) { super(`lockd: ${code}: ${detail}`); }
}

type News = { failures?: Map<string, string>; limit?: string; end?: Code; crash?: Error };
const waiters = new Map<number, (news: News) => void>();
let worker: Worker | undefined, lastId = 0;

/** Takes the lock, and renews it until it is released. Rejects with a LockError, or with the signal's reason. */
export async function lock(name: string, options: Options = {}): Promise<Readonly<Lock>> {
  const { ttlMs = 10_000, waitMs = Infinity, signal } = options, owner = `${os.hostname()}:${process.pid}`;
  const given = String(options.urls ?? process.env.LOCKD_URLS ?? "").match(/[^\s,]+/g);
  const urls = (given ?? ["127.0.0.1:7402", "127.0.0.1:7412", "127.0.0.1:7422"])
    .map((url) => (url.includes("://") ? url : `http://${url}`).replace(/\/+$/, ""));
  if (!(ttlMs >= 1000 && ttlMs <= 86_400_000)) throw new RangeError(`lockd: ttlMs is ${ttlMs}, not 1 s to 24 h`);
  if (!(waitMs >= 0)) throw new RangeError(`lockd: waitMs is ${waitMs}, not 0 or more`);
  signal?.throwIfAborted();
  const ticket = new Ticket({ urls, request: { name, ttl: ttlMs / 1000, noWait: waitMs === 0, owner } });
  await granted(ticket, waitMs || Infinity, signal).catch((error) => ticket.unhold().then(() => Promise.reject(error)));
  const ended = new AbortController(), lost = new LockError("lost", name);
  const watch = () => ticket.ended() ? ended.abort(lost) : setTimeout(watch, Math.min(ticket.left(), 100)).unref();
  watch();
  let released: Promise<void> | undefined;
  const release = async () => {
    const wasLost = !released && ticket.ended();
    released ??= ticket.unhold();
    ended.abort(wasLost ? lost : undefined);
    await released;
    if (wasLost) throw lost;
  };
  return { token: ticket.get("token"), get held() { return !ticket.ended(); }, signal: ended.signal,
    release, [Symbol.asyncDispose]: release };
}

function granted(ticket: Ticket, waitMs: number, signal?: AbortSignal): Promise<void> {
  const { order, memory } = ticket, id = ++lastId, until = performance.now() + waitMs, known: News = {};
  const workerData = { lockdOrigin: Date.now() - performance.now() };
  worker ??= new Worker(new URL("./ticket.js", import.meta.url), { workerData, execArgv: [] })
    .on("message", (news) => waiters.get(news.id)?.(news))
    .on("error", (crash) => { worker = undefined; waiters.forEach((tell) => tell({ crash })); });
  worker.postMessage({ id, order, memory });
  worker.unref();
  const timer = setInterval(() => waiters.get(id)?.({}), 50); // also keeps the process alive while it waits
  return new Promise<void>((resolve, reject) => waiters.set(id, (news) => {
    const { failures, limit, end, crash } = Object.assign(known, news), { name } = order.request;
    if (crash || signal?.aborted) return reject(crash ?? signal?.reason);
    if (ticket.get("token")) return resolve();
    if (!end && performance.now() < until) return;
    if (limit && (!end || end === "unavailable")) return reject(new LockError("unavailable", `${name}: ${limit}`));
    const code = end ?? (ticket.get("ticket") && order.urls.some((to) => !failures?.has(to)) ? "busy" : "unavailable");
    const urls = order.urls.filter((url) => code === "unavailable" || failures?.has(url));
    const reasons = urls.map((url) => `; ${url}: ${failures?.get(url) ?? "no answer yet"}`);
    reject(new LockError(code, name + reasons.join("")));
  })).finally(() => { clearInterval(timer); waiters.delete(id); });
}
