// The parts of `spread` that need no server: its rule with clients/vectors-spread.json, its view, and its backoff.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { FailureRecord } from "../dist/spread-record.js";
import { decide } from "../dist/spread-rule.js";
import { View } from "../dist/spread-view.js";
import { keepWorking } from "../dist/spread-work.js";

const nothing = { stop: [], take: [], adopt: [], queue: [], againMs: 0 };

/** A field that a vector leaves out is empty or zero. */
function situationOf(vector) {
  const { parts = [], seats, rank = 0, mine = [], taken = {}, awaited = [], resting = [], freeMs = {} } = vector;
  const locks = Object.entries(taken).map(([part, { seat = 0, adopted }]) => [part, { seat: BigInt(seat), adopted }]);
  return {
    parts,
    seats: seats.map(BigInt),
    rank,
    mine,
    taken: new Map(locks),
    isListed: (part) => parts.includes(part),
    isAwaited: (part) => awaited.includes(part),
    isResting: (part) => resting.includes(part),
    freeMs: (part) => freeMs[part] ?? 0,
    takenSince: (part) => vector.takenSince?.[part] ?? 0,
    quietMs: vector.quietMs ?? 0,
    heldLast: (part) => vector.heldLast?.includes(part),
  };
}

for (const vector of JSON.parse(readFileSync(new URL("../../vectors-spread.json", import.meta.url)))) {
  const { stop = [], take = [], adopt = [], queue = [], againMs = 0, failures = {}, trial = 0, freeTrial } = vector;
  const health = { failures: new Map(Object.entries(failures)), trial, freeTrial };
  const expected = { stop, take, adopt, queue, againMs, ...(vector.onTrial && { trial: vector.onTrial }) };
  test(vector.name, () => assert.deepEqual(decide(situationOf(vector), health), expected));
}

function viewOf(seat, parts) {
  const view = new View("g", seat);
  view.list(0, parts);
  return {
    apply: (kind, name = "", fields = {}, now = 0) => view.apply(now, { kind, name, token: 0n, value: "", ...fields }),
    record: view.record,
    decideAt: (now, mine = []) => view.decide(now, mine, () => false),
  };
}

test("the view has only the grants of its group, and decides only while it is complete", () => {
  const { apply, decideAt } = viewOf(10n, ["a", "b", "c", "d"]);
  apply("present", "g/workers", { token: 10n });
  apply("present", "g/workers");
  for (const name of ["g/parts/a", "g/parts/b", "g/parts/c", "g/inner/workers"]) apply("granted", name, { token: 1n });
  assert.equal(decideAt(0), undefined);
  apply("synced");
  apply("ended", "g/parts/a", { token: 1n, kept: true });
  apply("ended", "g/parts/b", { token: 1n });
  apply("freed", "g/parts/c", { token: 1n });
  assert.deepEqual(decideAt(0).take, ["b", "c", "d"]);
  apply("reset");
  apply("synced");
  assert.equal(decideAt(0), undefined);
});

test("the first workers of a group wait for others", () => {
  const { apply, decideAt } = viewOf(1n, ["a"]);
  for (const token of [1n, 2n]) apply("present", "g/workers", { token });
  apply("synced");
  assert.deepEqual([decideAt(10).take, decideAt(10).againMs, decideAt(60).take], [[], 50, ["a"]]);
});

test("the view tells seats apart whose tokens are equal as numbers", () => {
  const [older, own] = [2n ** 60n + 1n, 2n ** 60n + 2n];
  const { apply, decideAt } = viewOf(own, ["a", "b"]);
  for (const token of [own, older]) apply("present", "g/workers", { token });
  apply("present", "g/parts/a", { token: 1n, value: `${older}` });
  apply("present", "g/parts/b", { token: 2n, value: `${older} adopted` });
  apply("synced");
  assert.deepEqual(decideAt(0), { ...nothing, queue: ["b"] });
});

test("a part is adopted by the time since it became free, and given up only while somebody waits", () => {
  const { apply, decideAt } = viewOf(9n, ["a", "b"]);
  const mine = [{ part: "b", stage: "held", adopted: false }];
  for (const token of [10n, 9n]) apply("present", "g/workers", { token });
  apply("present", "g/parts/b", { token: 1n, value: "9" });
  apply("synced");
  apply("freed", "g/parts/a", { token: 2n }, 5000);
  assert.deepEqual(decideAt(6000, mine), { ...nothing, againMs: 200 });
  assert.deepEqual(decideAt(6200, mine), { ...nothing, adopt: ["a"] });
  mine.push({ part: "a", stage: "held", adopted: true });
  apply("queued", "g/parts/a", { place: 7n });
  assert.deepEqual(decideAt(7000, mine).stop, ["a"]);
  apply("left", "g/parts/a", { place: 7n });
  assert.deepEqual(decideAt(7000, mine), nothing);
});

test("a worker queues only for a window of parts", () => {
  const parts = Array.from({ length: 1000 }, (_, index) => String(index));
  const { apply, decideAt } = viewOf(2n, parts);
  for (const token of [1n, 2n]) apply("present", "g/workers", { token });
  for (const part of parts) apply("present", `g/parts/${part}`, { token: 3n, value: "1 adopted" });
  apply("synced");
  assert.equal(decideAt(0, [{ part: "0", stage: "queued", adopted: false }]).queue.length, 255);
});

/** Runs work that always fails on a simulated clock. Its calls take `durations`, and later ones take no time. */
async function failFor(t, random, durations = []) {
  t.mock.method(Math, "random", () => random);
  let now = 0;
  const [pauses, warnings] = [[], []];
  const work = () => {
    now += durations.shift() ?? 0;
    throw new Error("no database");
  };
  const pause = async (ms) => {
    pauses.push(ms / 1000);
    now += ms;
  };
  const { signal } = new AbortController();
  const record = new FailureRecord();
  const [began, failed] = [() => {}, (tookMs) => record.failed(now, "a", tookMs)];
  const warn = (message) => warnings.push(message);
  const task = { name: "g/parts/a", lock: { held: true }, signal, work, warn, began, failed };
  assert.equal(await keepWorking(task, { now: () => now, pause }), "failed");
  assert.match(warnings.at(-1), /g\/parts\/a has failed, so its part is released: no database$/);
  return pauses;
}

test("the backoff doubles, and the fifth failure gives the part up", async (t) => {
  assert.deepEqual(await failFor(t, 0), [1, 2, 4, 8]);
});

test("the jitter takes off up to half of the backoff, and the time of the call counts", async (t) => {
  assert.deepEqual(await failFor(t, 1, [0, 0, 60_000, 2000]), [0.5, 1, 0.5, 3]);
});

test("a worker that has given its parts up tries one after growing pauses, until that one works", () => {
  const { apply, decideAt, record } = viewOf(2n, ["a", "b", "c", "d"]);
  for (const token of [1n, 2n]) apply("present", "g/workers", { token });
  for (const part of "abcd") apply("present", `g/parts/${part}`, { token: 3n, value: "1 adopted" });
  apply("synced");
  for (const part of "ab".repeat(5)) record.failed(0, part, 0);
  const queued = (seconds) => decideAt(1000 * seconds).queue.length;
  assert.deepEqual([59, 60, 179, 180, 419, 420].map(queued), [0, 1, 0, 1, 0, 1]);
  assert.equal(record.failed(0, "a", 0), 0, "the first failure releases a part on trial");
  record.worked("b");
  assert.equal(queued(421), 2);
});

test("the view knows the last holder, and forgets the failures of parts that have gone", () => {
  const { apply, decideAt, record } = viewOf(1n, ["a", "b"]);
  apply("present", "g/workers", { token: 1n });
  apply("synced");
  for (const kind of ["granted", "ended"]) apply(kind, "g/parts/a", { token: 2n, value: "1" });
  for (const part of `${"ax".repeat(5)}b`) record.failed(0, part, 0);
  assert.deepEqual(decideAt(1000), { ...nothing, take: ["b"], againMs: 2500 });
});
