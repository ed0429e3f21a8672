// The worker thread. It makes all calls of all clients, so that renewals go on while the caller's event loop is
// blocked, and nothing that the program does to its own `fetch`, HTTP agents or timers affects them.

import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { parentPort } from "node:worker_threads";
import { isNode, Now, steady } from "../clock.js";
import type { Command, FromWorker, Report, ToWorker } from "../messages.js";
import { Directory } from "../names.js";
import { areSameCAs } from "../tls.js";
import { Runner } from "./runner.js";

/** A worker without clients is kept for this long, because starting another one is slow. */
const LINGER_MS = 5000;

const runners = new Map<number, Runner>();
let lingering: NodeJS.Timeout | undefined;

/**
 * Deadlines are on the steady clock of the caller's thread, and in Deno and Bun each thread's clock starts at zero.
 * Each message shows a time that the caller's clock has passed. So this offset errs only towards shorter leases.
 */
let offset = isNode ? 0 : -Infinity;

function now(): Now {
  return new Now(offset);
}

function post(message: FromWorker): void {
  parentPort?.postMessage(message);
}

/** All clients of this worker have one event loop, so what one finds out about that holds for all. */
function report(client: number, reports: Report[]): void {
  if (reports.some(({ type }) => type === "blocked")) commandAll({ type: "withdraw" });
  post({ type: "reports", client, reports });
}

function commandAll(command: Command): void {
  for (const runner of runners.values()) runner.command(command);
}

function receive(order: ToWorker): void {
  offset = Math.max(offset, order.sentAt - steady());
  if (order.type === "command") {
    runners.get(order.client)?.command(order.command);
  } else if (order.type === "open") {
    const { client, settings, member, remembered, credential } = order;
    const directory = Directory.of(settings.urls);
    directory.adopt(remembered);
    runners.set(client, new Runner(settings, directory, member, credential, now, (reports) => report(client, reports)));
    clearTimeout(lingering);
  } else if (order.type === "resume") {
    commandAll({ type: "resume" });
  } else if (order.type === "trust") {
    // The list lacks the CAs of --use-openssl-ca and of Deno's --cert, so setting an equal one could lose them.
    if (!areSameCAs(order.certificates, getCACertificates("default"))) setDefaultCACertificates(order.certificates);
  } else if (order.type === "drop") {
    runners.get(order.client)?.stop();
    runners.delete(order.client);
    if (runners.size === 0) lingering = setTimeout(() => post({ type: "vacant" }), LINGER_MS);
  } else {
    void exit(new Int32Array(order.done));
  }
}

async function exit(done: Int32Array): Promise<void> {
  await Promise.all([...runners.values()].map((runner) => runner.exit()));
  Atomics.store(done, 0, 1);
  Atomics.notify(done, 0);
}

parentPort?.on("message", receive);
post({ type: "ready" });
