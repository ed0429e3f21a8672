// Arguments, signals, callbacks and connections, with members that the tests control.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { getEventListeners, once } from "node:events";
import { createConnection } from "node:net";
import { test } from "node:test";
import { Client, holder, LockError, lock, using, watch } from "lockd";
import { Connections } from "../dist/worker/connections.js";
import { connect, mockMember } from "./support.mjs";

test("a lock is released once", async (t) => {
  const member = await mockMember(t);
  const mine = await lock("a", { urls: [member.urls] });
  assert.deepEqual([mine.token, mine.held, mine.signal.aborted], [9007199254740993n, true, false]);
  const releases = [mine.release(), mine[Symbol.asyncDispose]()];
  assert.deepEqual([mine.held, mine.signal.aborted], [false, true]);
  await Promise.all(releases);
  assert.deepEqual(member.released, ["1"]);
});

test("a loss reaches the signal, the callback, the log and the first release", async (t) => {
  const member = await mockMember(t);
  const client = connect(t, { urls: member.urls });
  const losses = [];
  const mine = await client.lock("a", { onLost: (error) => losses.push(error) });
  member.state = "LOST";
  await once(mine.signal, "abort");
  assert.ok(mine.signal.reason instanceof LockError);
  assert.deepEqual([mine.held, losses, client.warnings.length], [false, [mine.signal.reason], 1]);
  await assert.rejects(mine.release(), { code: "lost", message: /^lockd: lost: a: the servers ended it/ });
  await mine.release();
});

test("a lease runs out while the event loop is blocked", async (t) => {
  const member = await mockMember(t); // it is blocked too
  const mine = await connect(t, { urls: member.urls }).lock("a", { ttlMs: 1000 });
  while (mine.held);
  await assert.rejects(mine.release(), { code: "lost", message: /ran out.*127.0.0.1/ });
});

test("callbacks and loggers that throw affect no other lock", async (t) => {
  const [losing, keeping] = [await mockMember(t), await mockMember(t)];
  const fail = () => assert.fail("of the user");
  const emitWarning = t.mock.method(process, "emitWarning", () => {});
  const client = connect(t, { urls: losing.urls, logger: { warn: fail } });
  const innocent = await connect(t, { urls: keeping.urls }).lock("innocent");
  const locks = [await client.lock("a", { onLost: fail }), await client.lock("b", { onLost: async () => fail() })];
  losing.state = "LOST";
  await Promise.all(locks.map(({ signal }) => once(signal, "abort")));
  await once(keeping, "asked");
  assert.ok(innocent.held);
  assert.equal(emitWarning.mock.calls.filter((call) => /onLost.*of the user/.test(call.arguments[0])).length, 2);
});

test("an abort takes effect at once, and leaves the queue and no listener", async (t) => {
  const member = await mockMember(t, "WAITING");
  const client = connect(t, { urls: member.urls });
  const controller = new AbortController();
  const waiting = client.lock("a", { signal: controller.signal });
  await once(member, "asked");
  controller.abort("enough");
  await assert.rejects(waiting, (reason) => reason === "enough");
  assert.deepEqual([member.released, getEventListeners(controller.signal, "abort")], [[], []]);
  await assert.rejects(client.lock("a", { signal: controller.signal }), (reason) => reason === "enough");
  await client.close();
  assert.deepEqual(member.released, ["1"]);
});

test("another listener can't hide an abort", async (t) => {
  const member = await mockMember(t, "WAITING");
  const controller = new AbortController();
  controller.signal.addEventListener("abort", (event) => event.stopImmediatePropagation());
  const wait = connect(t, { urls: member.urls }).lock("a", { signal: controller.signal, waitMs: 5000 });
  controller.abort("enough");
  await assert.rejects(wait, (reason) => reason === "enough");
});

test("a caller whose signal has aborted without an event gets no lock", async (t) => {
  const member = await mockMember(t);
  const signal = Object.assign(new EventTarget(), { aborted: false });
  const wait = connect(t, { urls: member.urls }).lock("a", { signal });
  Object.assign(signal, { aborted: true, reason: "enough" });
  await Promise.all([assert.rejects(wait, (reason) => reason === "enough"), once(member, "released")]);
});

test("many waits share one listener of their signal", async (t) => {
  const client = connect(t, { urls: (await mockMember(t, "WAITING")).urls });
  const controller = new AbortController();
  const waits = Array.from({ length: 20 }, () => client.lock("a", controller).catch((reason) => reason));
  assert.equal(getEventListeners(controller.signal, "abort").length, 1);
  controller.abort("enough");
  assert.deepEqual(await Promise.all(waits), Array(20).fill("enough"));
});

test("onLost runs in the asynchronous context of its caller", async (t) => {
  const member = await mockMember(t);
  const storage = new AsyncLocalStorage();
  const seen = [];
  const onLost = () => seen.push(storage.getStore());
  const mine = await storage.run("request", () => connect(t, { urls: member.urls }).lock("a", { onLost }));
  member.state = "LOST";
  await once(mine.signal, "abort");
  assert.deepEqual(seen, ["request"]);
});

test("a wrong argument fails its own call, before anything is sent", async (t) => {
  const member = await mockMember(t);
  const { urls } = member;
  const innocent = await lock("innocent", { urls });
  const refused = { code: "refused" };
  for (const name of [17n, 17, undefined, null, Symbol(), {}]) {
    await assert.rejects(lock(name, { urls }), TypeError);
    await assert.rejects(holder(name, { urls }), TypeError);
  }
  for (const name of ["", "a\n", "\ud800", "ä".repeat(128)]) await assert.rejects(lock(name, { urls }), refused);
  const mistakes = [
    [TypeError, { ttlMs: "5000" }, { waitMs: 1n }, { owner: 1 }, { value: {} }, { signal: {} }, { onLost: true }],
    [RangeError, { ttlMs: 10 }, { ttlMs: NaN }, { ttlMs: Infinity }, { waitMs: -1 }, { atLeastMs: 1e9 }],
    [refused, { owner: "\x85" }, { value: "x".repeat(4097) }, { value: "\udc00" }],
  ];
  for (const [error, ...examples] of mistakes) {
    for (const options of examples) await assert.rejects(lock("a", { urls, ...options }), error);
  }
  await assert.rejects(using("a", { urls }), TypeError);
  await assert.rejects(lock("a", 5000), TypeError);
  await assert.rejects(connect(t, { urls }).lock("a", { urls }), TypeError);
  await innocent.release();
  assert.deepEqual(member.opened, ["1"]);
});

test("wrong settings are refused at once", () => {
  for (const urls of [7, [], "", "a:port", "a:0", "::1:7402", "ftp://a", "a?b", "a#b", "me:hush@a"]) {
    assert.throws(
      () => new Client({ urls }),
      (error) => error instanceof TypeError && !/hush/.test(error.message),
    );
  }
  assert.throws(() => new Client({ logger: console.warn }), /logger.warn/);
  assert.throws(() => new Client({ urls: "http://a", tls: {} }), /does not use it/);
  assert.throws(() => new Client({ tls: { ca: "/no/such/file" } }), /TLS settings.*ENOENT/);
  assert.throws(() => new Client({ tls: { ca: Buffer.from("x") } }), /ca is not in the PEM format/);
  assert.throws(() => new Client({ tls: { cert: "a" } }), /together/);
});

test("the module's functions follow LOCKD_URLS, and keep a connection", async (t) => {
  t.after(() => delete process.env.LOCKD_URLS);
  for (const member of [await mockMember(t, "BUSY"), await mockMember(t, "BUSY")]) {
    process.env.LOCKD_URLS = ` ${member.urls}/prefix/ ,\r\n`;
    member.intercept = (request, response) =>
      response.end(`{"locks":[{"name":"ab","token":"1","value":"${request.url}"}]}`);
    assert.equal((await holder("ab")).value, "/prefix/v1/locks?limit=1&prefix=ab");
    assert.equal(await holder("a"), undefined);
    assert.equal(member.accepted, 1);
  }
});

test("LOCKD_ENDPOINTS alone is refused", (t) => {
  t.after(() => delete process.env.LOCKD_ENDPOINTS);
  assert.deepEqual(connect(t).warnings, []);
  process.env.LOCKD_ENDPOINTS = "127.0.0.1:1";
  const refusal = { name: "TypeError", message: /LOCKD_ENDPOINTS.*LOCKD_URLS/ };
  assert.throws(() => new Client(), refusal);
  for (const options of [{}, { urls: [] }]) assert.throws(() => watch("", options), refusal);
  assert.deepEqual(connect(t, { urls: "[::1]:1" }).warnings, []);
});

test("a kept connection that the server has closed is no failure of the member", async (t) => {
  const [member, other] = [await mockMember(t), await mockMember(t)];
  const used = new Set();
  member.intercept = ({ socket }) => (used.has(socket) ? socket.destroy() : !used.add(socket));
  await connect(t, { urls: [member.urls, other.urls] }).using("a", () => {});
  assert.deepEqual([member.released, other.accepted], [["1"], 0]);
});

test("a broken response moves the client to the next member", async (t) => {
  const faults = [
    (response) => response.end("<html>"),
    (response) => response.write(Buffer.alloc(2 << 20, " ")),
    (response) => response.write("{", () => response.destroy()),
    (response) => response.write("{"),
    (response) => response.socket.end("not HTTP\r\n\r\n"),
    (response) => response.writeHead(101, { Connection: "upgrade", Upgrade: "other" }).end(),
  ];
  for (const fault of faults) {
    const [broken, sound] = [await mockMember(t), await mockMember(t)];
    broken.intercept = (_, response) => fault(response) || true;
    await connect(t, { urls: [broken.urls, sound.urls] }).using("a", () => {});
    assert.deepEqual(sound.released, ["1"]);
  }
});

test("a response that ends with its connection is accepted", async (t) => {
  const member = await mockMember(t);
  member.intercept = ({ socket }) => socket.end('HTTP/1.0 200 OK\r\n\r\n{"locks": [{"name": "a", "token": "5"}]}');
  for (const name of ["a", "a"]) assert.equal((await holder(name, { urls: member.urls })).token, 5n);
});

test("after a timeout no kept connection is used again", async (t) => {
  const member = await mockMember(t);
  const client = connect(t, { urls: member.urls });
  const known = new Set();
  const held = [];
  member.intercept = ({ socket }, response) => {
    known.add(socket);
    if (held.push(response) === 4) for (const each of held) each.end('{"locks": []}');
    return true;
  };
  await Promise.all(["a", "b", "c", "d"].map((name) => client.holder(name)));
  let unanswered = 0;
  member.intercept = ({ socket }, response) => (known.has(socket) ? ++unanswered : response.end('{"locks": []}'));
  await client.holder("a");
  assert.equal(unanswered, 1);
});

test("a new connection that fails costs no connection that has become idle meanwhile", async (t) => {
  const member = await mockMember(t);
  const socket = createConnection(member.address().port, "127.0.0.1");
  const dials = [async () => ({ socket }), () => waiting.then(() => Promise.reject(new Error("refused")))];
  const connections = new Connections({
    connect: () => dials.shift()(),
    encode: () => "GET / HTTP/1.1\r\nHost: a\r\n\r\n",
    prepareForOutage() {},
    close() {},
  });
  t.after(() => connections.close());
  const send = () => new Promise((resolve) => connections.send({ timeoutMs: 60_000 }, resolve));
  const waiting = send();
  const probe = await send();
  assert.deepEqual([(await waiting).status, probe.status, socket.destroyed], [200, 0, false]);
});

test("an error has the text of a proxy's page", async (t) => {
  const member = await mockMember(t);
  member.intercept = (_, response) => response.writeHead(400).end("<html>\n<h1>No certificate was sent</h1></html>");
  await assert.rejects(lock("a", { urls: member.urls }), { message: /HTTP 400: No certificate was sent/ });
});

test("the default export has all that the module has", async () => {
  const { default: whole, ...named } = await import("lockd");
  assert.deepEqual(whole, named);
});

test("an error names each member's failure", async (t) => {
  const [a, b] = [await mockMember(t), await mockMember(t)];
  a.intercept = (_, response) => response.writeHead(503).end('{"message": "no leader"}');
  b.intercept = ({ socket }) => socket.destroy();
  const message = new RegExp(`${a.urls}: no leader; .*${b.urls}: the connection was closed`);
  await assert.rejects(lock("a", { urls: [a.urls, b.urls], ttlMs: 2000 }), { code: "unavailable", message });
});
