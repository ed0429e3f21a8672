// What the vectors can't show: the worker, signals, processes and sockets.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { lock } from "./dist/index.js";

/** Starts a member that answers each hold that has a ticket with its `state`. */
async function serve(t, state, status = 200) {
  const server = createServer(async (request, response) => {
    const body = await json(request).catch(() => ({})), state = body.ticket === "0" ? "WAITING" : server.state;
    if (request.url === "/v1/unhold") server.unholds++;
    else if (body.ticket !== "0") server.emit("asked");
    const token = state === "HELD" ? "9007199254740993" : "0";
    const answer = status === 200 ? { state, ticket: "7", token, leaseMs: 600_000, nextMs: 10 } : {};
    if (state === "FULL" && request.url === "/v1/hold") return response.writeHead(429).end('{"message": "too many"}');
    response.writeHead(status).end(JSON.stringify(answer));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return Object.assign(server, { state, unholds: 0, urls: `127.0.0.1:${server.address().port}` });
}

test("a lock is released once", async (t) => {
  const server = await serve(t, "HELD"), mine = await lock("a", { urls: [server.urls], ttlMs: 45_000 });
  assert.deepEqual([mine.token, mine.held, mine.signal.aborted], [9007199254740993n, true, false]);
  await Promise.all([mine.release(), mine[Symbol.asyncDispose]()]);
  assert.deepEqual([server.unholds, mine.held, mine.signal.aborted], [1, false, true]);
});

test("a loss aborts the signal, and is thrown at the end", async (t) => {
  const server = await serve(t, "HELD"), mine = await lock("a", { urls: server.urls });
  server.state = "LOST";
  await once(mine.signal, "abort");
  assert.deepEqual([mine.held, mine.signal.reason.code], [false, "lost"]);
  await assert.rejects(mine[Symbol.asyncDispose](), { code: "lost" });
});

test("a wait that is aborted or over leaves the queue", async (t) => {
  for (const code of ["aborted", "busy"]) {
    const server = await serve(t, "WAITING"), stop = new AbortController();
    const waiting = lock("a", { urls: server.urls, signal: stop.signal, ttlMs: 45_000, waitMs: 600_000 });
    await once(server, "asked");
    if (code === "aborted") stop.abort({ code });
    else t.mock.method(performance, "now", () => 1e9);
    await assert.rejects(waiting, { code });
    assert.equal(server.unholds, 1);
  }
});

test("errors name their cause", async (t) => {
  const a = await serve(t, "", 503), b = await serve(t, "", 503), old = await serve(t, "", 404);
  await assert.rejects(lock("a", { urls: [a.urls, b.urls], waitMs: 1 }),
    { code: "unavailable", message: new RegExp(`${a.urls}.*${b.urls}`) });
  await assert.rejects(lock("a", { urls: old.urls }), { code: "refused", message: /upgrade/ });
  for (const bad of [{ ttlMs: 10 }, { ttlMs: NaN }, { ttlMs: Infinity }, { waitMs: -1 }]) {
    await assert.rejects(lock("a", { urls: a.urls, ...bad }), RangeError);
  }
});

test("a limit is reported as a limit, though other members are down", async (t) => {
  const full = await serve(t, "FULL"), down = await serve(t, "", 503), urls = [full.urls, down.urls];
  const limit = { code: "unavailable", message: "lockd: unavailable: a: too many" };
  await assert.rejects(lock("a", { urls, ttlMs: 1000 }), limit);
  const waiting = lock("a", { urls, ttlMs: 45_000, waitMs: 600_000 });
  for (let calls = 0; calls < 2; calls++) await once(full, "asked");
  t.mock.method(performance, "now", () => 1e9);
  await assert.rejects(waiting, limit);
});

test("a holder renews while its loop is blocked, and can exit", async (t) => {
  const server = await serve(t, "HELD");
  const program = `import { lock } from "${new URL("./dist/index.js", import.meta.url)}";
    import fs from "node:fs";
    await lock("a");
    fs.writeSync(1, "held");
    fs.readFileSync(0);`;
  const env = { ...process.env, LOCKD_URLS: ` ${server.urls}/ ,\r\n` };
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], { env, signal: t.signal });
  await once(child.stdout, "data");
  for (let renewals = 0; renewals < 3; renewals++) await once(server, "asked");
  child.stdin.end();
  assert.deepEqual(await once(child, "exit"), [0, null]);
});
