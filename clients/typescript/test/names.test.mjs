// Slow, silent and changing name servers, and names with several addresses. The worker's parts run on this thread,
// where the resolver can be replaced.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import dns from "node:dns";
import { once } from "node:events";
import https from "node:https";
import net from "node:net";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import clock, { Now } from "../dist/clock.js";
import { race } from "../dist/dial.js";
import { Endpoint } from "../dist/http.js";
import { Directory, Name } from "../dist/names.js";
import { Connections } from "../dist/worker/connections.js";
import { Runner } from "../dist/worker/runner.js";
import { Simulation } from "./simulation.mjs";
import { connect, mockMember } from "./support.mjs";

const failure = (code) => () => Promise.reject(Object.assign(new Error(code), { code }));
const silence = () => new Promise(() => {});
const at =
  (...addresses) =>
  async () =>
    addresses.map((address) => ({ address }));

async function until(condition) {
  for (const end = Date.now() + 60_000; !condition(); await setImmediate()) assert.ok(Date.now() < end);
}

/** Replaces the resolver. `age` makes all answers so far too old to be fresh. */
function mockResolver(t) {
  const fresh = new Set();
  const age = () => fresh.clear();
  const resolver = { answer: at("127.0.0.1"), probe: (done) => done(null), asked: [], age };
  t.mock.method(dns.promises, "lookup", async (host) => {
    resolver.asked.push(host);
    const answer = await resolver.answer();
    fresh.add(host);
    return answer;
  });
  t.mock.method(dns.Resolver.prototype, "resolve4", (_, done) => resolver.probe(done));
  const isFresh = Object.getOwnPropertyDescriptor(Name.prototype, "isFresh").get;
  t.mock.getter(Name.prototype, "isFresh", function () {
    return fresh.has(this.host) && isFresh.call(this);
  });
  return resolver;
}

/** Starts a member that closes each connection after a call, except after `/v1/status`. */
async function serve(t, server) {
  const member = Object.assign(await mockMember(t, "HELD", server), { incarnation: "7", calls: 0 });
  member.intercept = ({ url }, response) => {
    const members = [{ id: "1", incarnation: member.incarnation }];
    if (url === "/v1/status") return response.end(JSON.stringify({ members }));
    member.calls++;
    response.setHeader("Connection", "close");
    return url.startsWith("/v2/watch") && response.end('data:{"kind":"PROGRESS","cursor":"c"}\n\n');
  };
  return member;
}

/** Returns the directory of the URLs, and a function that calls one of them. */
function open(t, urls, files = {}) {
  const directory = Directory.of(urls);
  const all = urls.map((url) => new Connections(new Endpoint(url, directory, files)));
  t.after(() => all.map((connections) => connections.close()));
  const call = (index, timeoutMs = 60_000) =>
    new Promise((done) => all[index].send({ path: "/v2/hold", body: "{}", member: {}, timeoutMs }, done));
  return { directory, call };
}

/** Has used the member `a`, but not `b`. */
async function warm(t) {
  const [resolver, a, b] = [mockResolver(t), await serve(t), await serve(t)];
  const client = open(t, [`http://a.test:${a.address().port}`, `http://b.test:${b.address().port}`]);
  await client.call(0);
  await until(() => client.directory.hasIdentity);
  resolver.age();
  return { resolver, b, ...client };
}

test("an answer that comes after its caller has left is used", async (t) => {
  const [resolver, member] = [mockResolver(t), await serve(t)];
  const { call } = open(t, [`http://a.test:${member.address().port}`]);
  let answer;
  resolver.answer = () => new Promise((resolve) => (answer = resolve));
  for (let calls = 0; calls < 2; calls++) {
    assert.equal((await call(0, 10)).error, "no answer from the resolver for a.test within 10 ms");
  }
  assert.deepEqual(resolver.asked, ["a.test"]);
  answer([{ address: "127.0.0.1" }]);
  await setImmediate();
  assert.equal((await call(0)).status, 200);
});

test("a waiter outlasts a lookup that takes longer than its TTL", () => {
  const sim = new Simulation();
  const id = sim.acquire("a", { ttlMs: 2000 });
  for (sim.step(); !sim.news(id, "ended"); sim.step()) {
    for (const call of sim.calls.splice(0)) {
      call.member.isResolving = true;
      sim.scheduler.reply(call, { status: 0, error: "silence" }, sim.now);
    }
    sim.clock.at += 100;
  }
  assert.ok(sim.clock.at >= 45_000 && sim.clock.at < 46_000, `it ended at ${sim.clock.at}`);
});

for (const [outage, answer] of Object.entries({ silent: silence, failing: failure("EAI_AGAIN") })) {
  test(`a member that was never called is reached while the resolver is ${outage}`, async (t) => {
    const { resolver, call } = await warm(t);
    resolver.answer = answer;
    assert.equal((await call(1, 10_000)).status, 200);
  });
}

test("another cluster at a remembered address gets no call", async (t) => {
  const { resolver, b, call } = await warm(t);
  resolver.answer = silence;
  for (const incarnation of ["8", "0", undefined]) {
    b.incarnation = incarnation;
    assert.match((await call(1)).error, /b.test does not resolve, and this cluster is not at its last address/);
  }
  assert.equal(b.calls, 0);
});

test("a fresh answer replaces the remembered one", async (t) => {
  const { resolver, b, call } = await warm(t);
  b.incarnation = "8";
  assert.equal((await call(1)).status, 200);
  resolver.answer = at("127.0.0.2");
  assert.match((await call(1)).error, /ECONNREFUSED 127.0.0.2/);
  resolver.answer = failure("ENOTFOUND");
  assert.equal((await call(1)).error, "ENOTFOUND");
});

/** The next lookup answers with `fresh` when the first dial has begun. Only a dial of 127.0.0.1 goes out. */
function answerDuringDial(t, resolver, ...fresh) {
  const [connect, dials] = [net.connect, []];
  const dialled = new Promise((resolve) => {
    t.mock.method(net, "connect", (options) => {
      resolve();
      dials.push(options.host === "127.0.0.1" ? connect(options) : new net.Socket());
      return dials.at(-1);
    });
  });
  resolver.answer = () => dialled.then(at(...fresh));
  return dials;
}

test("an answer that comes during the dial is used without a confirmation", async (t) => {
  const { resolver, b, directory, call } = await warm(t);
  directory.nameOf("http://b.test").addresses = ["127.0.0.2"];
  b.incarnation = "8";
  const dials = answerDuringDial(t, resolver, "127.0.0.1");
  assert.equal((await call(1, 10_000)).status, 200);
  assert.ok(dials[0].destroyed);
});

test("an answer that repeats the addresses during the dial confirms them", async (t) => {
  const { resolver, b, call } = await warm(t);
  b.incarnation = "8";
  const dials = answerDuringDial(t, resolver, "127.0.0.1");
  assert.deepEqual([(await call(1)).status, dials.length], [200, 1]);
});

test("an answer that comes during the dial takes no credential off loopback", async (t) => {
  const [resolver, url] = [mockResolver(t), "http://localhost:1"];
  const directory = Directory.of([url]);
  directory.adopt({ addresses: [["127.0.0.2"]], identity: ["1/7"] });
  const dials = answerDuringDial(t, resolver, "192.0.2.1");
  await assert.rejects(new Endpoint(url, directory, {}, {}).connect(AbortSignal.timeout(10_000)), /not a loopback/);
  assert.equal(dials.length, 1);
});

/** Returns a name on a clock that stands still, and a function that looks it up and lets the answer take `ms`. */
function timedName(t) {
  const [resolver, name, time] = [mockResolver(t), new Name("a.test", () => {}), { ms: 0 }];
  t.mock.method(clock, "steady", () => time.ms);
  const lookUp = (ms, answer = at("127.0.0.1")) => {
    resolver.answer = () => {
      time.ms += ms;
      return answer();
    };
    return name.lookUp().done;
  };
  return { name, time, lookUp, asked: resolver.asked };
}

test("only a slow lookup is not repeated, and only while its answer is fresh", async (t) => {
  const { time, lookUp, asked } = timedName(t);
  for (const ms of [100, 1000, 0]) await lookUp(ms);
  assert.equal(asked.length, 2);
  time.ms += 5000;
  await lookUp(0);
  assert.equal(asked.length, 3);
});

test("no such name is not believed after a timeout", async (t) => {
  const { name, lookUp } = timedName(t);
  await lookUp(0);
  await lookUp(1000, failure("ENOTFOUND"));
  assert.deepEqual(name.addresses, ["127.0.0.1"]);
  await lookUp(0, failure("ENOTFOUND"));
  assert.deepEqual(name.addresses, []);
});

test("TLS confirms a remembered address only if it verifies the name", async (t) => {
  const command = "req -x509 -newkey ed25519 -nodes -subj /CN=a -addext subjectAltName=DNS:a.test -keyout -";
  const text = execFileSync("openssl", command.split(" "), { stdio: "pipe", encoding: "utf8" });
  const [resolver, member] = [mockResolver(t), await serve(t, https.createServer({ key: text, cert: text }))];
  const { call } = open(t, [`https://a.test:${member.address().port}`], { ca: { text } });
  await call(0);
  resolver.age();
  resolver.answer = failure("EAI_AGAIN");
  assert.equal((await call(0)).status, 200);
  process.env.NODE_TLS_REJECT_UNAUTHORIZED = "0";
  t.after(() => delete process.env.NODE_TLS_REJECT_UNAUTHORIZED);
  assert.equal((await call(0)).error, "EAI_AGAIN");
});

test("a name that no server answers takes none of Node's threads until it is dialled", async (t) => {
  const [resolver, member] = [mockResolver(t), await serve(t)];
  resolver.probe = (done) => done({ code: dns.TIMEOUT });
  await open(t, [`http://${member.urls}`, "http://b.test:1"]).call(0);
  assert.deepEqual(resolver.asked, []);
});

test("a watch goes on from what the worker has learned", async (t) => {
  const [resolver, member] = [mockResolver(t), await serve(t)];
  const urls = [`http://a.test:${member.address().port}`];
  const [workers, reports] = [Directory.of([...urls, ...urls]), []]; // another thread has a directory of its own
  const report = (news) => reports.push(...news);
  const runner = new Runner({ urls, tls: {} }, workers, 0, undefined, () => new Now(), report);
  t.after(() => runner.stop());
  runner.command({ type: "query", id: 1, name: "a" });
  await until(() => workers.hasIdentity);
  resolver.answer = silence;
  Directory.of(urls).adopt(reports.findLast(({ type }) => type === "directory").remembered);
  const watch = connect(t, { urls }).watch();
  assert.equal((await watch.next()).value.cursor, "c");
  await watch.close();
});

test("a silent address holds up no other, and a slow one is not given up", async () => {
  const slow = new net.Socket();
  const open = (address) => {
    if (address === "slow") return slow;
    void setImmediate().then(() => slow.emit("connect"));
    throw new Error("unreachable");
  };
  const link = await race(["slow", "other"], { open, event: "connect", demote() {} }, new AbortController().signal);
  assert.deepEqual([link.address, slow.destroyed], ["slow", false]);
});

test("an address whose server fails is left, and tried last", async (t) => {
  const [resolver, healthy] = [mockResolver(t), await serve(t)];
  const { port } = healthy.address();
  const refusal = "HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n";
  const sick = net.createServer((socket) => socket.on("data", () => socket.write(refusal)).on("error", () => {}));
  await once(sick.listen(port, "127.0.0.2"), "listening");
  t.after(() => sick.close());
  resolver.answer = at("127.0.0.2", "127.0.0.1");
  const { call } = open(t, [`http://a.test:${port}`]);
  assert.deepEqual([(await call(0)).status, (await call(0)).status, (await call(0)).status], [503, 200, 200]);
});
