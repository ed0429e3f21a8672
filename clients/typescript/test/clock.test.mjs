import assert from "node:assert/strict";
import { test } from "node:test";
import { extrapolated } from "../dist/clock.js";

function machine() {
  const m = { steady: 0, slept: 0, setBy: 0, readings: 0, readingMs: 0 };
  const uptime = () => {
    m.readings++;
    m.steady += m.readingMs;
    return m.steady + m.slept;
  };
  m.clock = extrapolated(
    uptime,
    () => m.steady,
    () => Math.floor(m.steady + m.slept + m.setBy),
  );
  return m;
}

test("the uptime is read ten times a second", () => {
  const m = machine();
  for (; m.steady < 1000; m.steady += 0.5) assert.equal(m.clock(), m.steady);
  assert.equal(m.readings, 10);
});

test("a suspension counts at once, and setting the time of day does not", () => {
  const m = machine();
  m.clock();
  m.slept = 5000;
  assert.equal(m.clock(), 5000);
  m.setBy = 60_000;
  assert.equal(m.clock(), 5000);
});

test("a reading that was held up is not used again", () => {
  const m = machine();
  m.readingMs = 30;
  assert.equal(m.clock(), 30);
  m.readingMs = 0;
  assert.equal(m.clock(), 30);
});
