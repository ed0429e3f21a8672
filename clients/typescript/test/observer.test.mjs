// What a caller learns of its waits and holds, from the observer and from errors.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { after, test } from "node:test";
import { Client, Denied, holder, Revoked, usingAll } from "lockd";
import { startCluster } from "lockd/testing";
import { connect, lossOf, mockMember } from "./support.mjs";

const { urls, stop } = await startCluster();
after(stop);

const context = new AsyncLocalStorage();
const nothing = () => {};
const outcomes = (seen) => seen.map(({ kind, outcome }) => `${kind} ${outcome}`);
const errorOf = (promise) => promise.then(assert.fail, (error) => error);

function observed(t) {
  const seen = [];
  const observer = (observation) => seen.push({ ...observation, store: context.getStore() });
  return { seen, client: connect(t, { urls, observer }) };
}

test("each way to take a lock is observed once, in the caller's context", async (t) => {
  const { client, seen } = observed(t);
  const releaseTwice = (lock) => Promise.all([lock.release(), lock[Symbol.asyncDispose]()]);
  for (const [names, hold] of [
    [["b"], () => client.using("b", nothing)],
    [["b"], () => client.lock("b").then(releaseTwice)],
    [["b", "a"], () => client.usingAll(["b", "a"], nothing)],
    [["b", "a"], () => client.lockAll(["b", "a"]).then(releaseTwice)],
  ]) {
    await context.run(hold, hold);
    assert.deepEqual(outcomes(seen), ["wait granted", "hold released"]);
    for (const each of seen.splice(0)) assert.deepEqual([each.name, each.names, each.store], ["b", names, hold]);
  }
});

test("busy, canceled, lost and failed", async (t) => {
  const { client, seen } = observed(t);
  const before = Date.now();
  const lock = await client.lock("c");
  const error = await errorOf(client.lock("c", { waitMs: 100 }));
  await assert.rejects(client.lock("c", { signal: AbortSignal.timeout(1) }));
  await assert.rejects(client.lock("c", { signal: AbortSignal.abort(error) }));
  await Promise.all([assert.rejects(client.lock("c")), client.close()]);
  await assert.rejects(client.lock("c"));
  await assert.rejects(lock.release());
  const waits = ["granted", "busy", "canceled", "canceled", "failed", "failed"].map((outcome) => `wait ${outcome}`);
  assert.deepEqual(outcomes(seen), [...waits, "hold lost"]);
  const [granted, busy, hold] = [seen[0], seen[1], seen.at(-1)];
  assert.ok(before <= granted.startMs && granted.startMs < hold.startMs && hold.startMs < Date.now());
  assert.ok(90 < error.waitedMs && error.waitedMs <= busy.durationMs && busy.durationMs < hold.durationMs);
});

test("an observer that throws or rejects is logged, and a wrong one is refused", async (t) => {
  for (const observer of [() => assert.fail("broken"), async () => assert.fail("broken")]) {
    const client = connect(t, { urls, observer });
    await client.using("d", nothing);
    assert.equal(await client.holder("d"), undefined);
    assert.deepEqual(client.warnings, Array(2).fill("lockd: the observer threw: broken"));
  }
  assert.throws(() => new Client({ urls, observer: {} }), /observer must be a function/);
});

test("a lock is renewed while the observer blocks past its TTL", async (t) => {
  const observer = ({ kind }) => kind === "wait" && Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4000);
  assert.ok(await connect(t, { urls, observer }).using("e", { ttlMs: 3000 }, (lock) => lock.held));
});

test("errors have a name, the lock's name, the time waited and the caller's frame", async function theCaller(t) {
  const { client } = observed(t);
  await client.lock("f");
  const busy = await errorOf(usingAll(["g", "f"], { urls, waitMs: 0 }, nothing));
  const revoked = await errorOf(client.using("g", { ttlMs: 6000, atMostMs: 1 }, lossOf));
  for (const [name, error] of Object.entries({ LockError: busy, Revoked: revoked })) {
    assert.deepEqual([error.name, error.lockName, error.waitedMs > 0], [name, "g", true]);
    assert.match(error.stack, new RegExp(`^${name}: lockd: .*theCaller`, "s"));
  }
  assert.deepEqual([new Denied("").name, new Revoked("", {}).name], ["Denied", "Revoked"]);
});

test("the error of a query has the lock's name and the caller's frame", async (t) => {
  const member = await mockMember(t);
  member.intercept = (_, response) => response.writeHead(400).end('{"code":3,"message":"no"}');
  const theCaller = async () => await holder("a", { urls: member.urls });
  await assert.rejects(theCaller, { lockName: "a", stack: /theCaller/ });
});
