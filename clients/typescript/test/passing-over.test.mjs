// The client asks the servers to pass over its waiters if it hangs up, and queues again if it was alive.
import assert from "node:assert/strict";
import { test } from "node:test";
import { held, Simulation, waiting } from "./simulation.mjs";

let places = 0;
const taken = ({ action, ticket }) =>
  action || ticket === "0" ? undefined : { ...waiting(ticket, 3333), place: String(++places) };
const numbersOf = ({ tickets }) => tickets.map(({ ticket, client }) => [ticket, client]);

/** Lets two callers queue for a lock. Returns the simulation, its calls, and the client's number. */
function queue() {
  const simulation = new Simulation();
  for (const waitMs of [50_000, Infinity]) simulation.acquire("a", { waitMs });
  const opening = simulation.one();
  simulation.decide(opening);
  const asking = simulation.one();
  simulation.decide(asking, taken);
  return { simulation, opening, asking, call: simulation.one(), number: asking.tickets[0].client };
}

test("all calls for waiters have one number, and another client has another", () => {
  const { simulation, opening, asking, call, number } = queue();
  assert.match(number, /^[1-9]\d{0,18}$/);
  const [renewal, probe] = [simulation.next(), simulation.next()];
  assert.deepEqual([opening, asking, call, renewal, probe].flatMap(numbersOf), [
    ...["0", "0"].map((ticket) => [ticket, undefined]),
    ...["1", "2", "1", "2", "1"].map((ticket) => [ticket, number]),
  ]);
  assert.notEqual(queue().number, number);
});

test("holders and tries get no number", () => {
  const countFor = (waitMs) => {
    const simulation = new Simulation();
    const id = simulation.acquire("a", { waitMs });
    const calls = [];
    simulation.pass(4000, () => calls.push(...simulation.serve()));
    simulation.command("release", id);
    return [...calls, ...simulation.serve()].filter(({ body }) => body.includes("client")).length;
  };
  assert.deepEqual([countFor(Infinity), countFor(0)], [1, 0]);
});

test("a caller that was passed over ends its ticket, and queues again without the number", () => {
  const { simulation, call, number } = queue();
  simulation.pass(300);
  simulation.answer(call, { state: "LOST", ticket: "1" });
  const items = [];
  let next = simulation.next();
  for (; !next.wait; next = simulation.next()) {
    items.push(...next.tickets);
    simulation.decide(next, taken);
  }
  const ended = items.filter(({ action }) => action).map(({ ticket }) => ticket);
  assert.deepEqual(ended.sort(), ["1", "2"]);
  const asked = items.filter(({ action, ticket }) => !action && ticket !== "0");
  assert.deepEqual(
    asked.map(({ waitMs, client }) => waitMs ?? client),
    [49_690, number],
  );
  assert.deepEqual(numbersOf(next), [[asked[0].ticket, undefined]]);
  simulation.answer(next, held(asked[0].ticket));
  assert.deepEqual(simulation.taken, [1]);
});

test("a call that the client hangs up is soon followed by one with the number", () => {
  const { simulation, number } = queue();
  const renewal = simulation.next();
  simulation.timeOut(renewal);
  simulation.take(); // a probe
  const again = simulation.next();
  const expected = ["1", "2"].map((ticket) => [ticket, number]);
  assert.deepEqual([numbersOf(again), again.at], [expected, renewal.at + renewal.timeoutMs + 100]);
});
