// `spread`: the public API with real servers, and its requests with a mock client.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { after, test } from "node:test";
import timers from "node:timers";
import * as lockd from "lockd";
import { startCluster } from "lockd/testing";
import { decisionPauseMs, Spread } from "../dist/spread.js";
import { FailureRecord, PROOF_MS } from "../dist/spread-record.js";
import { View } from "../dist/spread-view.js";
import { connect, mockMember, revoke, runProgram } from "./support.mjs";

const { urls, stop } = await startCluster();
after(stop);

const ttlMs = 3000;
const numbers = (length) => Array.from({ length }, (_, index) => String(index));
const stopped = (signal) => signal.aborted || once(signal, "abort");

/** Starts workers of one group, and records their calls of `work`. */
function groupOf(t, group, parts) {
  const changes = new EventEmitter();
  const calls = [];
  function join(work = ({ signal }) => stopped(signal), list = parts) {
    const end = new AbortController();
    const warnings = [];
    const warn = (message) => {
      warnings.push(message);
      changes.emit("change");
    };
    const client = connect(t, { urls, logger: { warn } });
    const warned = (pattern) => warnings.filter((message) => pattern.test(message));
    const running = () => calls.filter((call) => call.client === client && !call.returned);
    const record = async (part, lock, signal) => {
      const call = { client, part, lock, signal };
      calls.push(call);
      changes.emit("change");
      try {
        await work(call);
      } finally {
        call.returned = true;
        changes.emit("change");
      }
    };
    const done = client.spread(group, list, record, { ttlMs, signal: end.signal });
    const leave = () => {
      end.abort();
      return done;
    };
    return { client, done, running, leave, warned };
  }
  async function until(condition) {
    while (!condition()) await once(changes, "change");
  }
  const shares = (workers, counts) => until(() => workers.every(({ running }, i) => running().length === counts[i]));
  return { calls, join, until, shares };
}

const partsOf = ({ running }) =>
  String(
    running()
      .map(({ part }) => part)
      .sort(),
  );

/** Returns a client that gives the worker the seat `seats[0]`, and answers its requests for parts with `lockPart`. */
function mockClient(seats, lockPart, lastEvents = async function* () {}) {
  const seat = { token: seats[0], signal: new AbortController().signal, release: async () => {} };
  return {
    lock: async (name, options) => (options.seats ? seat : lockPart(name, options)),
    async *watch() {
      for (const token of seats) yield { kind: "present", name: "g/workers", token };
      yield { kind: "synced" };
      yield* lastEvents();
    },
  };
}

async function assertFree(...names) {
  for (const name of names) assert.equal(await lockd.holder(name, { urls }), undefined, name);
}

test("the shares are even, and a join or a departure moves only the parts that must move", async (t) => {
  const { calls, join, shares } = groupOf(t, "even", numbers(7));
  const first = join();
  await shares([first], [7]);
  const second = join();
  await shares([first, second], [4, 3]);
  const third = join();
  await shares([first, second, third], [3, 2, 2]);
  assert.equal(calls.length, 7 + 3 + 2);
  await first.leave();
  await shares([second, third], [4, 3]);
  assert.equal(calls.length, 7 + 3 + 2 + 3);
  await Promise.all([second.leave(), third.leave()]);
  await assertFree("even/workers", ...numbers(7).map((part) => `even/parts/${part}`));
});

test("a part whose work returns early is kept until it must move", async (t) => {
  const { calls, join, until } = groupOf(t, "early", ["a", "b"]);
  const first = join(() => {});
  await until(() => calls.length === 2);
  const second = join();
  await until(() => second.running().length === 1);
  const held = Object.fromEntries(calls.slice(0, 2).map(({ part, lock }) => [part, lock.held]));
  assert.deepEqual([calls.length, held], [3, { a: true, b: false }]);
  await Promise.all([first.leave(), second.leave()]);
});

test("a part that only one worker lists gets an owner, and is handed back when the lists agree", async (t) => {
  const { calls, join, until, shares } = groupOf(t, "differing", ["a", "b", "c", "d"]);
  const first = join();
  await shares([first], [4]);
  let list = [];
  const second = join(undefined, () => list);
  await until(() => calls.length === 6); // the first worker stops two parts for the second one, and then adopts them
  const lockValue = async ({ part }) => (await first.client.holder(`differing/parts/${part}`)).value;
  const { token } = await first.client.holder("differing/workers");
  const values = await Promise.all(first.running().map(lockValue));
  assert.deepEqual(values, [`${token}`, `${token}`, `${token} adopted`, `${token} adopted`]);
  list = ["a", "b", "c", "d"];
  await shares([first, second], [2, 2]);
  const adopted = { running: () => calls.slice(4, 6) };
  assert.deepEqual([calls.length, partsOf(second)], [8, partsOf(adopted)]);
  await Promise.all([first.leave(), second.leave()]);
});

test("the worker follows its list, and keeps the last one after an error, and skips bad rows", async (t) => {
  const { calls, join, until } = groupOf(t, "changing");
  let list = async () => ["a", "b"];
  const worker = join(undefined, () => list());
  await until(() => partsOf(worker) === "a,b");
  list = () => Promise.reject(new Error("no database"));
  await until(() => worker.warned(/parts of changing, and keeps the last list: no database/).length);
  list = () => [{ name: "c" }];
  await until(() => worker.warned(/keeps the last list: .*must be a string/).length);
  assert.equal(partsOf(worker), "a,b");
  list = () => ["b", null, "c", "b", "", "d\n"];
  await until(() => partsOf(worker) === "b,c");
  assert.equal(worker.warned(/skips 3 parts of changing, first because .*index 1/).length, 1);
  assert.equal(calls.length, 3);
  await worker.leave();
});

test("a list that hangs does not delay the end of the call", async (t) => {
  const { join } = groupOf(t, "hanging-list", () => new Promise(() => {}));
  await join().leave();
});

test("work that fails is logged and called again under the same lock, and the other parts go on", async (t) => {
  const { calls, join, until } = groupOf(t, "error", ["a", "b"]);
  const callsOf = (name) => calls.filter(({ part }) => part === name);
  const worker = join(({ part, signal }) => {
    if (part === "a" && callsOf("a").length === 1) throw new Error("no database");
    return stopped(signal);
  });
  await until(() => calls.length === 3);
  const [failed, repeated] = callsOf("a");
  assert.deepEqual([partsOf(worker), repeated.lock.token, repeated.lock.held], ["a,b", failed.lock.token, true]);
  const [warning, ...others] = worker.warned(/failed/);
  assert.match(warning, /^lockd: the work of error\/parts\/a has failed, and is called again: no database\n.*\n +at /);
  assert.deepEqual(others, []);
  await worker.leave();
});

test("the parts of a broken worker move to a healthy one", async (t) => {
  t.mock.method(Math, "random", () => 1.98); // the jitter leaves a hundredth of the backoff
  const { join, shares } = groupOf(t, "broken", numbers(4));
  const healthy = join();
  await shares([healthy], [4]);
  const broken = join(() => Promise.reject(new Error("no credentials")));
  await shares([healthy], [2]);
  await shares([healthy], [4]);
  assert.equal(broken.warned(/so its part is released/).length, 2);
  await Promise.all([broken.leave(), healthy.leave()]);
});

test("only a call that has not failed is a success, even if it has returned", async (t) => {
  const { setTimeout } = timers;
  t.mock.method(timers, "setTimeout", (callback, ms) => setTimeout(callback, ms === PROOF_MS ? 10 : ms));
  const worked = Promise.withResolvers();
  const { calls, join } = groupOf(t, "proof", ["a"]);
  t.mock.method(FailureRecord.prototype, "worked", () => worked.resolve(calls.length));
  const worker = join(() => calls.length > 1 || Promise.reject(new Error("no database")));
  assert.equal(await worked.promise, 2);
  await worker.leave();
});

test("at the end the seat is released first, and a part stays locked until its work returns", async (t) => {
  const { calls, join, shares } = groupOf(t, "leaving", ["a"]);
  let holder;
  const worker = join(async ({ signal }) => {
    await stopped(signal);
    await worker.client.using("leaving/workers", () => {});
    holder = await worker.client.holder("leaving/parts/a");
  });
  await shares([worker], [1]);
  await worker.leave();
  assert.equal(holder.token, calls[0].lock.token);
  await assertFree("leaving/workers", "leaving/parts/a");
});

test("an error of a part that was told to stop is logged, unless it is the stop itself", async (t) => {
  const { join, shares } = groupOf(t, "dropped", ["a", "b"]);
  const first = join(async ({ part, signal }) => {
    await stopped(signal);
    throw part === "a" ? new Error("no checkpoint") : signal.reason;
  });
  await shares([first], [2]);
  const second = join();
  await shares([first, second], [1, 1]);
  await Promise.all([first.leave(), second.leave()]);
  assert.match(
    String(first.warned(/has failed|lost/)),
    /^[^,]*parts\/a has failed while it was stopping: no checkpoint$/,
  );
});

test("an error is dropped if the lock is lost, even before the signal says so", async (t) => {
  const { calls, join, until } = groupOf(t, "late", ["a"]);
  const worker = join(async ({ lock }) => {
    if (calls.length > 1) return;
    await revoke(urls, "late/parts/a", lock);
    while (lock.held); // the news of the loss stays unread
    throw new Error("the resource has refused the token");
  });
  await Promise.race([worker.done, until(() => calls.length === 2)]);
  await worker.leave();
  assert.deepEqual([calls[1].lock.token > calls[0].lock.token, worker.warned(/has failed/)], [true, []]);
});

test("a revoked part stops alone, a revoked seat stops all parts, and the worker goes on", async (t) => {
  const { calls, join, until } = groupOf(t, "revoked", ["a", "b"]);
  const worker = join();
  await until(() => calls.length === 2);
  const [victim, other] = calls;
  await revoke(urls, `revoked/parts/${victim.part}`, victim.lock);
  await until(() => calls.length === 3);
  assert.ok(victim.signal.reason instanceof lockd.Revoked && calls[2].lock.token > victim.lock.token);
  assert.equal(other.signal.aborted, false);
  await until(() => worker.warned(/lost/).length);
  await revoke(urls, "revoked/workers", await worker.client.holder("revoked/workers"));
  await until(() => calls.length === 5);
  assert.deepEqual(worker.running(), calls.slice(3));
  await worker.leave();
  const [part, seat, both, ...others] = worker.warned(/lost/);
  assert.match(part, new RegExp(`lost 1 part of revoked, first "${victim.part}": .*it hangs`));
  assert.match(seat, /lost the lock revoked\/workers/);
  assert.match(both, new RegExp(`lost 2 parts of revoked, first "${other.part}"`));
  assert.deepEqual(others, []);
});

test("an event loop that was blocked for longer than the TTL is logged once", async (t) => {
  const client = connect(t, { urls });
  const end = new AbortController();
  const work = () => {
    client.warnings.length = 0;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ttlMs + 100);
    end.abort();
  };
  await client.spread("blocked", ["a"], work, { ttlMs, signal: end.signal });
  assert.equal(client.warnings.filter((message) => /event loop was blocked/.test(message)).length, 1);
});

test("no timer keeps the process alive after the call, and a stop interrupts the backoff", async (t) => {
  const source = `
    import { Client } from "lockd";
    const end = new AbortController();
    const client = new Client({ logger: { warn: () => setImmediate(() => end.abort()) } });
    await client.spread("timers", () => ["a"], () => Promise.reject("no"), { ttlMs: 600_000, signal: end.signal });
    console.log(process.getActiveResourcesInfo().includes("Timeout"));`;
  const program = runProgram(t, source, { LOCKD_URLS: urls.join() });
  assert.deepEqual([await program.line(), await program.status], ["false", 0]);
});

test("a revocation frees a part whose work hangs, and the call still waits for that work", async (t) => {
  const { calls, join, until } = groupOf(t, "hanging", ["a"]);
  const rescue = new AbortController();
  const worker = join(({ signal }) => stopped(calls.length === 1 ? rescue.signal : signal));
  await until(() => calls.length === 1);
  await revoke(urls, "hanging/parts/a", calls[0].lock);
  await until(() => calls.length === 2);
  const returnedAtEnd = worker.leave().then(() => calls[0].returned);
  await lockd.using("hanging/parts/a", { urls }, () => {});
  rescue.abort();
  assert.equal(await returnedAtEnd, true);
});

test("a part whose work releases its lock is taken again after a pause", async (t) => {
  const { calls, join, until } = groupOf(t, "released", ["a"]);
  const worker = join((call) => {
    call.at = performance.now();
    return call.lock.release();
  });
  await until(() => calls.length === 2);
  assert.ok(calls[1].at - calls[0].at > 900);
  await worker.leave();
});

test("a part that does not stop is named in a warning", async (t) => {
  const [end, warned] = [new AbortController(), new AbortController()];
  const warn = (message) => /told to stop/.test(message) && warned.abort(message);
  const work = () => {
    end.abort();
    return stopped(warned.signal);
  };
  await connect(t, { urls, logger: { warn } }).spread("slow", ["a"], work, { ttlMs, signal: end.signal });
  assert.match(warned.signal.reason, /slow\/parts\/a has not returned/);
});

test("closing the client ends the call with an error", async (t) => {
  const { join, shares } = groupOf(t, "closed", ["a"]);
  const worker = join();
  await shares([worker], [1]);
  await Promise.all([assert.rejects(worker.done, /the client is closed/), worker.client.close()]);
  assert.deepEqual(worker.warned(/lost/), []);
});

test("a denial of the seat or of the watch ends the call", async (t) => {
  const denyAt = async (path) => {
    const member = await mockMember(t);
    member.intercept = ({ url }, response) => url.startsWith(path) && response.writeHead(403).end("{}");
    await assert.rejects(connect(t, { urls: member.urls }).spread("g", ["a"], assert.fail), lockd.Denied);
  };
  await Promise.all([denyAt("/"), denyAt("/v2/watch")]);
});

for (const [code, pauseMs] of Object.entries({ busy: 200, unavailable: 1000 })) {
  test(`a part that is ${code} is asked for again only after ${pauseMs} ms`, async () => {
    const end = new AbortController();
    const asked = [];
    const client = mockClient([1n, 2n], (name) => {
      asked.push({ name, at: performance.now() });
      if (asked.length > 1) end.abort();
      throw new lockd.LockError(code, name);
    });
    const warnings = [];
    const spread = new Spread(client, { group: "g", parts: ["a", "b"], ttlMs }, (message) => warnings.push(message));
    await spread.run(new AbortController().signal, end.signal);
    assert.equal(warnings.length, code === "busy" ? 0 : 1);
    assert.equal(asked[1].name, "g/parts/a");
    assert.ok(asked[1].at - asked[0].at > pauseMs / 2);
  });
}

test("a worker with 100,000 parts has only 256 unanswered tries", async () => {
  const end = new AbortController();
  let asked = 0;
  const client = mockClient([1n], async (_name, { signal }) => {
    if (asked++ === 0) setImmediate(() => end.abort());
    await stopped(signal);
    throw signal.reason;
  });
  const request = { group: "g", parts: () => numbers(100_000), ttlMs };
  await new Spread(client, request, () => {}).run(new AbortController().signal, end.signal);
  assert.equal(asked, 256);
});

test("the pause grows with the decision, and most for a worker without tries", () => {
  const pauses = (tries) => [0.1, 4, 20, 60_000].map((decisionMs) => decisionPauseMs(decisionMs, tries));
  assert.deepEqual(pauses(true), [10, 10, 40, 100]);
  assert.deepEqual(pauses(false), [10, 64, 100, 100]);
});

test("neither an unchanged list nor the progress of the watch causes a decision", async (t) => {
  const decide = t.mock.method(View.prototype, "decide");
  const [end, idle] = [new AbortController(), new AbortController()];
  const counts = [];
  const parts = () => {
    if (decide.mock.calls.at(-1)?.result) counts.push(decide.mock.callCount());
    if (counts.length === 1) idle.abort();
    if (counts.length === 3) end.abort();
    return ["a"];
  };
  const client = mockClient([2n, 1n], assert.fail, async function* () {
    await stopped(idle.signal);
    yield { kind: "progress" };
  });
  const member = { ...client, watch: () => withTakenPart(client.watch()) };
  await new Spread(member, { group: "g", parts, ttlMs: 30 }, () => {}).run(new AbortController().signal, end.signal);
  assert.equal(counts[2], counts[0]);
});

async function* withTakenPart(events) {
  yield { kind: "present", name: "g/parts/a", token: 3n, value: "1" };
  yield* events;
}

test("wrong arguments are refused before any request", async (t) => {
  const member = await mockMember(t);
  const client = connect(t, { urls: member.urls });
  for (const [message, group, parts, options, work = assert.fail] of [
    [/the group is empty/, "", ["a"]],
    [/the parts must be an array, not string/, "g", "abc"],
    [/the list of parts is empty/, "g", []],
    [/at most 100000 parts, not 100001/, "g", numbers(100_001)],
    [/at most 100000 parts, not 100001/, "g", () => numbers(100_001)],
    [/the parts must be an array, not undefined/, "g", async () => {}],
    [/no database/, "g", () => Promise.reject(new Error("no database"))],
    [/the part at index 1 is empty/, "g", ["a", ""]],
    [/the part at index 0 must be a string, not number/, "g", [7]],
    [/the part "x+" has 256 bytes/, "g", ["x".repeat(248)]],
    [/the part "a\\n" has a control character/, "g", ["a\n"]],
    [/ttlMs is 1,/, "g", ["a"], { ttlMs: 1 }],
    [/use ttlMs/, "g", ["a"], { ttl: 5000 }],
    [/the work of spread must be a function/, "g", ["a"], {}, null],
  ]) {
    await assert.rejects(client.spread(group, parts, work, options), message);
  }
  await client.spread("g", ["a"], assert.fail, { signal: AbortSignal.abort() });
  assert.equal(member.accepted, 0);
});

test("the module's function runs 256 parts without a warning of too many listeners", async (t) => {
  const onWarning = t.mock.fn();
  process.on("warning", onWarning);
  t.after(() => process.off("warning", onWarning));
  const end = new AbortController();
  let started = 0;
  const work = (_part, _lock, signal) => (++started === 256 ? end.abort() : stopped(signal));
  await lockd.spread("many", numbers(256), work, { urls, signal: end.signal });
  assert.deepEqual([started, onWarning.mock.callCount()], [256, 0]);
});
