// Checks what depends on the runtime, from the installed package: the clocks of two threads, streams, and client
// certificates. The environment names a server that demands a certificate.
import assert from "node:assert/strict";
import { Client } from "lockd";

const client = new Client();
assert.equal(await client.holder("runtime"), undefined);
const lock = await client.lock("runtime", { ttlMs: 3000 });
assert.equal((await client.holder("runtime")).token, lock.token);
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3500); // blocks the event loop for longer than the TTL
assert.ok(lock.held);
await lock.release();
for await (const { kind } of client.watch("runtime")) if (kind === "synced") break;
await assert.rejects(
  new Client({ tls: { ca: process.env.WRONG_CA } }).lock("runtime", { ttlMs: 1000 }),
  /certificate/i,
);
