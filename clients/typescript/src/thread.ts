// The caller's side of the worker thread. It uses no timers, so fake timers in users' tests can't stall it.

import { getCACertificates } from "node:tls";
import { Worker } from "node:worker_threads";
import { isNode, steady, usesUptime } from "./clock.js";
import { messageOf } from "./errors.js";
import type { CredentialFile, FromWorker, Order, Remembered, Report, Settings, ToWorker } from "./messages.js";
import { areSameCAs } from "./tls.js";
import { workerSource } from "./worker-source.js";

/** How long an exiting process waits for the release of its spare tickets and of the waits that it has given up. */
const EXIT_WAIT_MS = 2000;

/** A client that has a scheduler in the worker. */
export interface Tenant {
  receive(report: Report): void;
  /** The worker is gone, and with it all operations. */
  crashed(reason: string): void;
}

export class Thread {
  static #running: Thread | undefined;

  /** Returns the thread that all clients share, and starts it if there is none. */
  static get(): Thread {
    Thread.#running ??= new Thread();
    return Thread.#running;
  }

  readonly #worker = startWorker();
  readonly #tenants = new Map<number, Tenant>();
  /** Unless threads share a clock, orders wait here until the worker runs, or its start would distort `sentAt`. */
  #backlog: Order[] | undefined = isNode ? undefined : [];
  #lastClient = 0;
  #references = 0;
  #trusted: string[] | undefined;

  private constructor() {
    this.#worker.on("message", (message: FromWorker) => this.#receive(message));
    this.#worker.on("error", (error) => this.#crash(messageOf(error)));
    this.#worker.on("exit", (status) => this.#crash(`it exited with status ${status}`));
    this.#worker.unref();
    process.on("exit", this.#beforeProcessExits);
  }

  /** Starts a scheduler, and returns the number by which orders name it. */
  open(
    tenant: Tenant,
    settings: Settings,
    member: number,
    remembered: Remembered,
    credential?: CredentialFile,
  ): number {
    const client = ++this.#lastClient;
    this.#tenants.set(client, tenant);
    this.post({ type: "open", client, settings, member, remembered, credential });
    return client;
  }

  /** Passes on this thread's default CAs. Neither --use-system-ca nor `setDefaultCACertificates` reaches a worker. */
  shareCAs(): void {
    const certificates = getCACertificates("default");
    if (this.#trusted && areSameCAs(certificates, this.#trusted)) return;
    this.#trusted = certificates;
    this.post({ type: "trust", certificates });
  }

  drop(client: number): void {
    this.#tenants.delete(client);
    this.post({ type: "drop", client });
  }

  post(order: Order): void {
    if (this.#backlog) this.#backlog.push(order);
    else this.#worker.postMessage(Object.assign(order, { sentAt: steady() }) satisfies ToWorker);
  }

  /** Keeps the process alive until `unref` has been called as often. */
  ref(): void {
    if (this.#references++ === 0) this.#worker.ref();
  }

  unref(): void {
    if (--this.#references === 0) this.#worker.unref();
  }

  #receive(message: FromWorker): void {
    if (message.type === "reports") {
      for (const report of message.reports) this.#tenants.get(message.client)?.receive(report);
    } else if (message.type === "ready") {
      const backlog = this.#backlog ?? [];
      this.#backlog = undefined;
      for (const order of backlog) this.post(order);
    } else if (this.#tenants.size === 0) {
      this.#stop();
    }
  }

  #crash(cause: string): void {
    this.#stop();
    const tenants = [...this.#tenants.values()];
    this.#tenants.clear();
    for (const tenant of tenants) tenant.crashed(`the client's worker thread failed: ${cause}`);
  }

  #stop(): void {
    if (Thread.#running !== this) return;
    Thread.#running = undefined;
    process.off("exit", this.#beforeProcessExits);
    void this.#worker.terminate();
  }

  readonly #beforeProcessExits = (): void => {
    if (this.#backlog || this.#tenants.size === 0) return;
    const done = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT);
    this.post({ type: "exit", done });
    Atomics.wait(new Int32Array(done), 0, 0, EXIT_WAIT_MS);
  };
}

/** The process's own flags, such as --input-type or a module to preload, are not meant for the worker. */
function startWorker(): Worker {
  const env = "deno" in process.versions ? undefined : { ...process.env, NODE_OPTIONS: "" }; // Deno may forbid reading all
  return new Worker(workerSource, { eval: true, execArgv: [], env, workerData: { lockdUsesUptime: usesUptime } });
}
