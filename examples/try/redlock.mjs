// A driver of chaos try for node-redlock: node redlock.mjs redis://127.0.0.1:6379 [more servers]
import { createInterface } from "node:readline";
import Redis from "ioredis";
import Redlock from "redlock";

const redlock = new Redlock(process.argv.slice(2).map((url) => new Redis(url).on("error", console.error)));
let signal, endWork, released;

// `using` extends the lock while its callback runs, so the callback lasts until the request "unlock".
async function answer({ op, name, ttl_ms: ttl, busy_ms: busy = 0 }) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busy); // blocks the event loop, as work does
  if (op === "lock") {
    signal = await new Promise((granted, failed) => {
      released = redlock.using([name], ttl, (signal) => {
        granted(signal);
        return new Promise((resolve) => (endWork = resolve));
      });
      released.catch(failed);
    });
  } else if (op === "unlock") {
    signal = undefined;
    endWork();
    await released;
  }
  return { held: signal?.aborted === false };
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await answer(JSON.parse(line)).catch((error) => ({ error: String(error) }))));
}
process.exit();
