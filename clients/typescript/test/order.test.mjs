// The calls of one client get a lock in their order, and a blocked event loop blocks nobody else for long.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Network, seeded } from "./network.mjs";
import { held, Simulation, waiting } from "./simulation.mjs";

const range = (length) => Array.from({ length }, (_, index) => index);
const itemsOf = (call) => call.tickets.map(({ action, ticket }) => (action ? `${action} ${ticket}` : ticket));
const taken = ({ action, ticket }) =>
  action || ticket === "0" ? undefined : { ...waiting(ticket, 3333), place: ticket };
const seats = { seats: 5 };

/** Lets callers queue for locks that are taken, and returns the waiting call. Their tickets are their IDs. */
function queue(simulation, names, options) {
  for (const name of names) simulation.acquire(name, { waitMs: 1e6, ...options });
  for (const _ of range(2)) simulation.decide(simulation.one(), taken);
  return simulation.one();
}

describe("order", () => {
  test("a burst takes two calls", () => {
    const simulation = new Simulation();
    for (const _ of range(100)) simulation.acquire("a");
    simulation.decide(simulation.one());
    assert.deepEqual(itemsOf(simulation.one()).map(Number), range(101).slice(1));
  });

  test("a ticket that comes early waits for the earlier caller, and holds up no other name", () => {
    const simulation = new Simulation();
    const [first, second] = [["a"], ["a", "a", "b"]].map((names) => {
      for (const name of names) simulation.acquire(name);
      return simulation.one();
    });
    simulation.answer(second, waiting("2"), waiting("3"), waiting("4"));
    assert.deepEqual(itemsOf(simulation.one()), ["4"]);
    simulation.answer(first, waiting("1"));
    assert.deepEqual(itemsOf(simulation.one()), ["1", "2", "3"]);
  });

  test("the rest of a call that was cut waits for its answer", () => {
    const simulation = new Simulation();
    for (const _ of range(300)) simulation.acquire("a");
    for (const call of simulation.take()) simulation.scheduler.reply(call, fetched(call), simulation.now);
    const call = simulation.one();
    simulation.decide(call, taken);
    assert.deepEqual([call.tickets.length, simulation.take()[0].tickets.length], [256, 44]);
  });

  function fetched({ tickets }) {
    return {
      status: 200,
      json: { tickets: tickets.map((_, index) => waiting(String(tickets.length * 1000 + index))) },
    };
  }

  test("a second caller does not wait for the end of the first one's waiting call", () => {
    const simulation = new Simulation();
    simulation.acquire("a");
    simulation.decide(simulation.one());
    assert.ok(simulation.one().wait);
    simulation.acquire("a");
    const call = simulation.one();
    assert.deepEqual([call.wait, itemsOf(call)], [undefined, ["1", "0"]]);
    simulation.decide(call, taken);
    assert.deepEqual(simulation.take().map(itemsOf), [["2"], ["1"]]);
  });

  test("a caller that is not queued makes the later ones give back their grants", () => {
    for (const refusal of [
      { state: "DEFERRED" },
      { state: "INVALID", code: "DENIED" },
      { state: "LOST", ticket: "1" },
    ]) {
      const simulation = new Simulation();
      const ids = range(3).map(() => simulation.acquire("a", seats));
      simulation.decide(simulation.one());
      simulation.decide(simulation.one(), ({ ticket }) => (ticket === "1" ? refusal : undefined));
      assert.deepEqual(itemsOf(simulation.calls[0]).slice(0, 2), ["CANCEL 3", "CANCEL 2"]);
      simulation.pass(1000, () => simulation.serve());
      assert.deepEqual(simulation.taken, ids);
    }
  });

  test("a place is given back if an earlier caller has got none", () => {
    const simulation = new Simulation();
    for (const _ of range(2)) simulation.acquire("a");
    simulation.decide(simulation.one());
    simulation.answer(simulation.one(), { state: "DEFERRED" }, waiting("2", 3333));
    assert.deepEqual(itemsOf(simulation.one()), ["CANCEL 2"]);
  });

  test("a caller that loses its place makes the later ones give back theirs, and no earlier one", () => {
    const simulation = new Simulation();
    const call = queue(simulation, ["a", "a", "a"], seats);
    simulation.answer(call, waiting("1"), { state: "LOST", ticket: "2" }, waiting("3"));
    assert.deepEqual(simulation.take().map(itemsOf), [["CANCEL 3", "CANCEL 2", "0", "0"], ["1"]]);
  });

  test("a grant is given back if an earlier caller must have lost its place", () => {
    const simulation = new Simulation();
    queue(simulation, ["a", "a"]);
    simulation.answer(simulation.next(), held("2"));
    assert.deepEqual([itemsOf(simulation.one()), simulation.taken], [["CANCEL 2"], []]);
  });

  test("a later caller does not take and return the lock in a loop while an earlier one pauses", () => {
    const simulation = new Simulation();
    const ids = [simulation.acquire("a"), simulation.acquire("a", { shared: true })];
    for (const _ of range(2)) simulation.decide(simulation.one(), taken);
    simulation.answer(simulation.one(), { state: "DEFERRED", nextMs: 1000 }, { ...held("2"), place: "2" });
    assert.deepEqual(simulation.calls.map(itemsOf), [["CANCEL 2"]]);
    simulation.pass(1100, () => simulation.serve());
    assert.deepEqual(simulation.taken, ids);
  });

  /** Returns the callers of each name in the order of their calls and of their grants, and the places left. */
  function runWithFaults(seed) {
    const random = seeded(seed);
    const pick = (choices) => choices[Math.floor(random() * choices.length)];
    const simulation = new Simulation();
    const network = new Network(simulation, {
      delay: () => 20 * random() ** 3,
      fault: () => random() < 0.1 && pick(["request", "response", "delay"]),
      defers: () => random() < 0.01,
    });
    const names = new Map();
    const cancelled = new Set();
    const call = () => {
      const name = pick(["a", "a", "b"]);
      const value = pick(["", "", "\0".repeat(4096)]); // two such items fill a call
      names.set(simulation.acquire(name, { value, waitMs: pick([Infinity, 200_000]) }), name);
    };
    const cancel = (id) => simulation.taken.includes(id) || (cancelled.add(id) && simulation.command("cancel", id));
    for (const _ of range(15)) network.after(1500 * random(), () => range(pick([1, 1, 2, 8])).forEach(call));
    for (const _ of range(8)) network.after(2000 * random(), () => network.end(pick([...network.tickets.keys()])));
    for (const _ of range(3)) network.after(2000 * random(), () => cancel(pick([...names.keys()])));
    let served = 0;
    network.run(100_000, () => {
      for (const id of simulation.taken.slice(served))
        network.after(30 * random(), () => simulation.command("release", id));
      served = simulation.taken.length;
    });
    const byName = (ids) => ["a", "b"].map((name) => ids.filter((id) => names.get(id) === name));
    const called = byName([...names.keys()].filter((id) => !cancelled.has(id)));
    return { called, granted: byName(simulation.taken), left: [...network.queues.values()].flat() };
  }

  test("it holds although calls fail, overtake each other and are cut, and tickets are lost", () => {
    for (const seed of range(50)) {
      const { called, granted, left } = runWithFaults(seed);
      assert.deepEqual({ seed, granted, left }, { seed, granted: called, left: [] });
    }
  });
});

describe("a blocked event loop", () => {
  /** Grants the first caller its lock while the loop is blocked, and returns the calls of the TTL that follows. */
  function block(simulation, call, ms = 10_000) {
    const isFirst = ({ ticket }) => ticket === "1";
    const calls = [];
    simulation.isBlocked = true;
    simulation.decide(call, (item) => (isFirst(item) ? undefined : taken(item)));
    simulation.pass(ms, () => {
      for (const each of simulation.take().filter(({ wait }) => !wait)) {
        calls.push(each);
        simulation.decide(each, (item) => (item.token > 0 ? undefined : taken(item)));
      }
    });
    return calls;
  }

  function wake(simulation) {
    simulation.isBlocked = false;
    return simulation.reports.filter((report) => report.type === "granted" && simulation.accept(report));
  }

  test("after one TTL the grant is taken back, and all other waiters leave before it", () => {
    const simulation = new Simulation();
    const last = block(simulation, queue(simulation, ["a", "a", "b"])).at(-1);
    assert.deepEqual([last.at, itemsOf(last)], [10_000, ["CANCEL 3", "CANCEL 2", "CANCEL 1"]]);
    simulation.pass(100_000);
    assert.deepEqual([simulation.calls, simulation.reports.at(-1)], [[], { type: "blocked" }]);
    assert.deepEqual(wake(simulation), []);
  });

  test("when it runs again, its callers queue in their order, and before a new one", () => {
    for (const resume of [(simulation) => simulation.command("resume"), () => {}]) {
      const simulation = new Simulation();
      block(simulation, queue(simulation, ["a", "a", "a"]));
      wake(simulation);
      resume(simulation);
      simulation.acquire("a");
      simulation.serve();
      assert.deepEqual(simulation.taken, [1, 2, 3, 4]);
    }
  });

  test("the news of a grant that was taken back does not get the next one", () => {
    const simulation = new Simulation();
    block(simulation, queue(simulation, ["a", "b"]));
    simulation.command("resume");
    simulation.serve();
    const tokens = wake(simulation).map(({ id, token }) => `${id}: ${token}`);
    assert.deepEqual(tokens, ["1: 3", "2: 4"]);
  });

  test("a lock that its caller has taken is renewed all along", () => {
    const simulation = new Simulation();
    const call = queue(simulation, ["a", "b"]);
    const id = simulation.hold("c");
    block(simulation, call, 60_000);
    assert.deepEqual([simulation.isHeld(id), simulation.reports.at(-1).type], [true, "blocked"]);
  });

  test("a grant that has arrived within the limit may be taken after it", () => {
    const simulation = new Simulation();
    block(simulation, queue(simulation, ["a"], { waitMs: 1000 }), 9999);
    wake(simulation);
    simulation.pass(20_000, () => simulation.serve());
    assert.ok(simulation.isHeld(1));
  });

  test("the limits of its callers go on but leave time to ask again, and they can be cancelled", () => {
    for (const [blockedMs, leftMs] of new Map().set(1000, 4000).set(50_000, 1000)) {
      const simulation = new Simulation();
      block(simulation, queue(simulation, ["a", "a", "b"], { waitMs: 15_000 }));
      simulation.command("cancel", 2);
      simulation.pass(blockedMs);
      wake(simulation);
      simulation.command("resume");
      for (const _ of range(2)) simulation.decide(simulation.one(), (item) => (item.name === "a" ? taken(item) : null));
      simulation.pass(leftMs - 1);
      assert.deepEqual([simulation.news(1, "ended"), simulation.news(2, "ended").problem], [undefined, undefined]);
      simulation.pass(1, () => simulation.serve(taken));
      assert.deepEqual([simulation.news(1, "ended").problem.code, simulation.taken], ["busy", [3]]);
    }
  });

  test("a grant that is lost before it is taken never reaches its caller, who asks again", () => {
    const simulation = new Simulation();
    block(simulation, queue(simulation, ["a"], { waitMs: 9000 }), 0);
    simulation.answer(simulation.next(), { state: "LOST", ticket: "1", revocation: { by: "ana" } });
    assert.deepEqual([itemsOf(simulation.one()), wake(simulation)], [["CANCEL 1"], []]);
    simulation.command("resume");
    simulation.serve();
    assert.ok(simulation.isHeld(1));
  });

  test("an exit gives back a grant that was not taken, and leaves one that was", () => {
    const simulation = new Simulation();
    simulation.hold("a");
    simulation.isBlocked = true;
    simulation.acquire("b", { waitMs: 0 });
    simulation.serve();
    simulation.scheduler.exit(simulation.now);
    assert.deepEqual(itemsOf(simulation.one()), ["CANCEL 2"]);
  });
});
