// One ticket's life, by the rules of docs/clients.md. This file is also the worker that waits and renews.
import os from "node:os";
import { parentPort, workerData } from "node:worker_threads";

export type Code = "busy" | "lost" | "refused" | "unavailable";
type Order = { urls: string[]; request: { name: string; ttl: number; noWait: boolean; owner: string } };
type Answer = Record<"status" | "leaseMs" | "nextMs", number> & Record<"state" | "ticket" | "token", string>;

// A lease ends when either clock says so. The monotonic one stops during a suspend, and may restart in a
// worker. The other is the uptime where its ticks are 10 ms and not seconds, and elsewhere the time of day.
const offset = workerData?.lockdOrigin ? Date.now() - performance.now() - workerData.lockdOrigin : 0;
const steady = () => performance.now() + offset, TICK = 10;
const fineUptime = os.platform() === "linux" && !("Deno" in globalThis || "Bun" in globalThis);
const sleepless = () => fineUptime ? os.uptime() * 1000 : Date.now();
const refuses = (status: number) => status === 501 || (status >= 400 && status < 500 && ![408, 429].includes(status));
const slots = { ticket: 0, token: 1, member: 2, steadyEnd: 3, sleeplessEnd: 4, ended: 5 };

/** Each thread has a Ticket on shared memory, so that a busy caller sees renewals without reading messages. */
export class Ticket {
  constructor(readonly order: Order, readonly memory = new SharedArrayBuffer(8 * Object.keys(slots).length)) {}
  get = (slot: keyof typeof slots) => Atomics.load(new BigUint64Array(this.memory), slots[slot]);
  set = (slot: keyof typeof slots, to: number | string) =>
    Atomics.store(new BigUint64Array(this.memory), slots[slot], BigInt(typeof to === "number" ? Math.floor(to) : to));
  left = () => Math.min(Number(this.get("steadyEnd")) - steady(), Number(this.get("sleeplessEnd")) - sleepless());
  url = (skip = 0) => this.order.urls[(Number(this.get("member")) + skip) % this.order.urls.length];
  patience = () => Math.min(this.order.request.ttl, 45) * 1000;

  ended(): boolean {
    if (this.get("token") && this.left() <= 0) this.set("ended", 1);
    return this.get("ended") !== 0n;
  }

  /** Waits and renews. After each call of the wait it reports the failures since the last answer, and any limit. */
  async hold(report: (failures: Map<string, string>, limit?: string) => void): Promise<Code> {
    const failures = new Map<string, string>();
    for (let token = "0", giveUp = Infinity, limit: string | undefined; !this.ended();) {
      const url = this.url(), holding = this.get("token") !== 0n, sent = steady(), sentSleepless = sleepless();
      const request = { ...this.order.request, ticket: String(this.get("ticket")), token };
      const { status, state, ...answer } = await post(`${url}/v1/hold`, request, this.patience() / (holding ? 4 : 2));
      if (state === "BUSY") return "busy";
      if (state === "WAITING" || state === "HELD" || state === "LOST") {
        if (this.ended() || (holding && state === "LOST")) break;
        failures.clear();
        [token, giveUp, limit] = [answer.token, Infinity, undefined];
        this.set("ticket", state === "LOST" ? 0 : answer.ticket);
      } else {
        const hint = status === 404 || status === 501 ? "no call hold, upgrade every lockd server: " : "";
        failures.set(url, hint + (answer.message ?? state ?? `HTTP ${status}`));
        this.set("member", Number(this.get("member")) + 1);
        [giveUp, limit] = [Math.min(giveUp, steady() + this.patience()), status === 429 ? failures.get(url) : limit];
      }
      if (state === "HELD") {
        this.set("steadyEnd", Math.max(0, sent + answer.leaseMs - TICK));
        this.set("sleeplessEnd", sentSleepless + answer.leaseMs - TICK);
        if (this.left() > 0) this.set("token", token);
      }
      if (!holding) report(failures, limit);
      if (!holding && refuses(status)) return "refused";
      if (!holding && steady() >= giveUp && this.order.urls.every((url) => failures.has(url))) return "unavailable";
      await new Promise((wake) => setTimeout(wake, failures.size ? 100 : Math.max(0, sent + answer.nextMs - steady())));
    }
    this.set("ended", 1);
    return "lost";
  }

  async unhold(): Promise<void> {
    this.set("ended", 1);
    const ticket = String(this.get("ticket"));
    for (let skip = 0; ticket !== "0" && skip < this.order.urls.length; skip++) {
      if ((await post(`${this.url(skip)}/v1/unhold`, { ticket }, this.patience() / 4)).status === 200) return;
    }
  }
}

function post(url: string, request: object, timeoutMs: number): Promise<Answer & { message?: string }> {
  const headers = { "Content-Type": "application/json" }, signal = AbortSignal.timeout(Math.ceil(timeoutMs));
  return fetch(url, { method: "POST", headers, body: JSON.stringify(request), signal }).then(
    async (response) => ({ ...await response.json().catch(() => ({})), status: response.status }),
    (error) => ({ status: 0, message: error.cause?.message || error.cause?.code || error.message }));
}

if (workerData?.lockdOrigin) parentPort?.on("message", async ({ id, order, memory }) => {
  const tell = (news: object) => parentPort?.postMessage({ id, ...news });
  tell({ end: await new Ticket(order, memory).hold((failures, limit) => tell({ failures, limit })) });
});
