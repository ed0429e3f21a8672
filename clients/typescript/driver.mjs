// Speaks docs/chaos/driver.md for the TypeScript client: node driver.mjs
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const lockd = await import("./dist/index.mjs").catch((cause) => {
  throw new Error("compile the client first: clients/build npm", { cause });
});
const knows = ["seats", "shared", "names", "callers", "cancel", "loop", "stalls"];
const client = new lockd.Client();
const callers = []; // an AbortController for each
const outcomes = [];
let lock;
const firstToken = () => String(lock.token ?? lock.tokens[0]);
const failure = (error) => (error.code === "busy" ? { busy: true } : { error: error.message });

async function call({ name, ttl_ms: ttlMs, wait_ms: waitMs, deadline_ms: deadlineMs, work_ms: workMs }) {
  const controller = new AbortController();
  const { signal } = controller;
  const caller = callers.push(controller);
  const began = performance.now();
  const report = (outcome) => outcomes.push({ caller, took_ms: performance.now() - began, ...outcome });
  if (deadlineMs) setTimeout(() => controller.abort(), deadlineMs); // as AbortSignal.timeout does
  let held;
  try {
    held = await client.lock(name, { ttlMs, waitMs, signal });
  } catch (error) {
    report(error === signal.reason ? { cancelled: true } : failure(error));
    return;
  }
  report({ token: String(held.token) });
  if (workMs) await sleep(workMs);
  await held.release().catch(console.error);
}

async function answer(request) {
  const { op, name, names, seats, shared, ttl_ms: ttlMs, wait = true, busy_ms: busyMs = 0 } = request;
  if (op === "lock" && !lock) {
    const options = { ttlMs, waitMs: wait ? Infinity : 0, seats, shared };
    lock = await (names ? client.lockAll(names, options) : client.lock(name, options));
    return { token: firstToken(), seat: lock.seat, tokens: lock.tokens?.map(String) };
  }
  if (op === "held") return lock ? { held: lock.held } : { held: false, knows };
  if (op === "use" && lock) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busyMs); // blocks the event loop
    return { token: firstToken(), held: lock.held };
  }
  if (op === "outcomes") return { outcomes: outcomes.splice(0) };
  if (op === "unlock") {
    await lock?.release().catch((error) => error.code === "lost" || Promise.reject(error));
    lock = undefined;
  } else if (op === "start") for (let i = 0; i < request.count; i++) call(request);
  else if (op === "cancel") callers[request.caller - 1].abort();
  else if (op === "close") await client.close();
  else throw new Error(`can't do "${op}" ${lock ? "with" : "without"} a lock`);
  return {};
}

for await (const line of createInterface({ input: process.stdin })) {
  try {
    console.log(JSON.stringify(await answer(JSON.parse(line))));
  } catch (error) {
    console.log(JSON.stringify(failure(error)));
  }
}
await answer({ op: "unlock" });
if (callers.length > 0) process.exit(); // a wait keeps the process alive
