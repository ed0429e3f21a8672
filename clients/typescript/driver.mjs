// Speaks docs/protocol.md for the TypeScript client: node driver.mjs
import { createInterface } from "node:readline";

const lockd = await import("./dist/index.mjs").catch((cause) => {
  throw new Error("compile the client first: clients/build npm", { cause });
});
let lock;

async function answer({ op, name, ttl_ms: ttlMs, wait = true, busy_ms: busyMs = 0 }) {
  if (op === "lock" && !lock) {
    lock = await lockd.lock(name, { ttlMs, waitMs: wait ? Infinity : 0 });
    return { token: String(lock.token) };
  }
  if (op === "held") return { held: lock?.held ?? false };
  if (op === "use" && lock) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busyMs); // blocks the event loop
    return { token: String(lock.token), held: lock.held };
  }
  if (op === "unlock") {
    await lock?.release().catch((error) => error.code === "lost" || Promise.reject(error));
    lock = undefined;
    return {};
  }
  throw new Error(`can't do "${op}" ${lock ? "with" : "without"} a lock`);
}

for await (const line of createInterface({ input: process.stdin })) {
  try {
    console.log(JSON.stringify(await answer(JSON.parse(line))));
  } catch (error) {
    console.log(JSON.stringify(error.code === "busy" ? { busy: true } : { error: error.message }));
  }
}
await answer({ op: "unlock" });
