// Runs clients/vectors.json against the scheduler: exactly with /v1/hold, and as far as it applies with /v2/hold.
// clients/vectors-shapes.json is only for /v2/hold.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { released, Simulation } from "./simulation.mjs";

const vectors = JSON.parse(readFileSync(new URL("../../vectors.json", import.meta.url)));
const shapes = JSON.parse(readFileSync(new URL("../../vectors-shapes.json", import.meta.url)));

const v1 = {
  /** Returns the next call and its item. The servers don't know /v2/hold. */
  next(simulation) {
    for (;;) {
      const call = simulation.next();
      if (call.path.startsWith("/v1/")) return [call, { ...call, action: call.path === "/v1/unhold" && "RELEASE" }];
      simulation.reply(call, { status: 404 });
    }
  },
  wrap: (body) => body,
  checkTiming: (call, { at, timeout }) => assert.deepEqual([call.at, call.timeoutMs], [at, timeout]),
};

const v2 = {
  next(simulation) {
    const call = simulation.next();
    return [call, call.tickets[0]];
  },
  wrap: (body) => (body?.state ? { tickets: [body] } : body),
  /** A call may be earlier and less patient. The scripts' leases count from their own times, so it is delayed. */
  checkTiming(call, { at, timeout }) {
    assert.ok(call.at <= at && call.timeoutMs <= timeout, `at ${call.at}, with a timeout of ${call.timeoutMs}`);
  },
};

/** Denies the client's retries until it gives up, and returns by how many members it has moved on. */
function repeatDenial(simulation, protocol, { at, status, body }) {
  let retries = 0;
  for (; simulation.clock.at < at + 2000; retries++) {
    simulation.reply(protocol.next(simulation)[0], { status, json: protocol.wrap(body) });
  }
  return status === 200 ? 0 : retries;
}

function run(vector, protocol, sleepless) {
  const simulation = new Simulation({ sleepless });
  const { asks = { name: "a" } } = vector;
  const id = simulation.acquire("a", { ttlMs: vector.ttl, waitMs: vector.noWait ? 0 : Infinity, ...asks });
  for (const { send, meanwhile = [], answer } of vector.holds) {
    if (protocol === v2) simulation.clock.at = send.at;
    const [call, { ticket, token, ...item }] = protocol.next(simulation);
    for (const field of ["name", "names", "seats", "shared"]) assert.deepEqual(item[field], asks[field]);
    const actual = [call.member.index, ticket, token, simulation.isHeld(id)];
    assert.deepEqual(actual, [send.member, send.ticket, send.token, send.held]);
    protocol.checkTiming(call, send);
    for (const look of meanwhile) {
      Object.assign(simulation.clock, look);
      assert.equal(simulation.isHeld(id), look.held, `held at ${look.at}`);
    }
    simulation.clock.at = answer.at;
    simulation.scheduler.reply(call, { status: answer.status, json: protocol.wrap(answer.body) }, simulation.now);
    if (answer.body?.state === "HELD") simulation.step(); // the caller takes its grant
  }
  const moves = vector.outcome === "denied" ? repeatDenial(simulation, protocol, vector.holds.at(-1).answer) : 0;
  simulation.step();
  assert.equal(simulation.isHeld(id), vector.outcome === "held");
  if (vector.outcome === "lost") {
    simulation.pass(1000);
    assert.deepEqual(simulation.calls, [], "the work may still be running");
  }
  simulation.command("release", id);
  const isGivenUp = !["held", "lost", "busy"].includes(vector.outcome);
  const action = protocol === v2 && isGivenUp ? "CANCEL" : "RELEASE";
  for (const { member, ticket, status, body } of vector.unholds) {
    const [call, item] = protocol.next(simulation);
    const actual = [call.member.index, item.action, item.ticket, simulation.isHeld(id)];
    assert.deepEqual(actual, [(member + moves) % 3, action, ticket, false]);
    simulation.reply(call, { status, json: body ?? protocol.wrap(released) });
  }
  simulation.pass(1e6);
  assert.deepEqual(simulation.calls, []);

  const { problem } = simulation.news(id, "ended");
  const failure = problem?.denied ? "denied" : problem?.code;
  assert.equal(failure ?? (simulation.news(id, "lost") ? "lost" : "held"), vector.outcome);
  const { token = "0", seat = 0, tokens = [] } = simulation.news(id, "granted") ?? {};
  assert.deepEqual([token, seat, tokens], [vector.token, vector.seat ?? 0, vector.tokens ?? []]);
  const said = problem?.detail ?? simulation.news(id, "lost")?.reason;
  for (const word of vector.says) assert.ok(said.includes(word), said);
}

/** After a refusal of /v2/hold the client turns to /v1/hold, so those scripts apply only there. */
function hasRefusal({ holds }) {
  return holds.some(({ answer }) => [400, 403, 404, 501].includes(answer.status));
}

for (const vector of vectors) {
  for (const sleepless of ["uptime", "wall"]) {
    test(`v1, ${sleepless}: ${vector.name}`, () => run(vector, v1, sleepless));
    if (!hasRefusal(vector)) test(`v2, ${sleepless}: ${vector.name}`, () => run(vector, v2, sleepless));
  }
}
for (const vector of shapes) test(vector.name, () => run(vector, v2, "uptime"));
