// Runs ../vectors.json in one thread, with the clocks and the network replaced.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import os from "node:os";
import { mock, test } from "node:test";

const endOfScript = new Error("a call too many");

function replaceClocks(mock) {
  const clock = { at: 0, slept: 0, setBack: 0 };
  mock.method(performance, "now", () => clock.at - clock.slept);
  mock.method(Date, "now", () => 1e12 + clock.at - clock.setBack);
  mock.method(os, "uptime", () => Math.floor(clock.at / 10) / 100);
  mock.method(AbortSignal, "timeout", (ms) => ms);
  mock.method(globalThis, "setTimeout", (wake, ms) => wake(clock.at += ms));
  return clock;
}

async function respond({ status, body = {} }) {
  if (!status) throw new Error("timed out");
  return { status, json: async () => typeof body === "string" ? JSON.parse(body) : body };
}

function scriptedFetch(vector, clock, held) {
  return (url, { body, signal: timeout }) => {
    const { ticket, token } = JSON.parse(body), member = Number(url[1]);
    if (url.endsWith("/v1/unhold")) {
      const step = vector.unholds.shift();
      assert.deepEqual([member, ticket, held()], [step.member, step.ticket, false]);
      return respond(step);
    }
    const step = vector.holds.shift();
    if (!step) throw endOfScript;
    assert.deepEqual({ at: clock.at, member, ticket, token, timeout, held: held() }, step.send);
    for (const look of step.meanwhile ?? []) {
      Object.assign(clock, look);
      assert.equal(held(), look.held, `held at ${look.at}`);
    }
    clock.at = step.answer.at;
    return respond(step.answer);
  };
}

for (const platform of ["linux", "darwin"]) {
  mock.method(os, "platform", () => platform);
  const { Ticket } = await import(`./dist/ticket.js?${platform}`);
  for (const vector of JSON.parse(readFileSync(new URL("../vectors.json", import.meta.url)))) {
    await test(`${platform}: ${vector.name}`, async (t) => {
      const request = { name: "a", ttl: vector.ttl / 1000, noWait: vector.noWait };
      const ticket = new Ticket({ urls: ["m0", "m1", "m2"], request });
      const held = () => ticket.get("token") !== 0n && !ticket.ended();
      globalThis.fetch = scriptedFetch(vector, replaceClocks(t.mock), held);
      let said;
      const outcome = await ticket.hold((failures) => said = String([...failures]))
        .catch((error) => error === endOfScript ? "held" : Promise.reject(error));
      assert.deepEqual([outcome, held()], [vector.outcome, vector.outcome === "held"]);
      await ticket.unhold();
      assert.deepEqual([String(ticket.get("token")), vector.holds, vector.unholds], [vector.token, [], []]);
      for (const word of vector.says) assert.ok(said.includes(word), said);
    });
  }
}
