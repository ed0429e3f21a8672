import assert from "node:assert/strict";
import { test } from "node:test";
import { Agenda, Timer } from "../dist/worker/agenda.js";

test("timers that were set, moved and cleared fire in the order of their times", () => {
  const agenda = new Agenda();
  const fired = [];
  const timers = Array.from({ length: 500 }, (_, index) => new Timer(() => fired.push(timers[index].at)));
  const expected = new Map();
  for (let step = 0; step < 5000; step++) {
    const timer = timers[(step * step) % 499];
    if (step % 7 === 0) {
      agenda.clear(timer);
      expected.delete(timer);
    } else {
      agenda.set(timer, (step * 7919) % 1009);
      expected.set(timer, timer.at);
    }
  }
  const times = [...expected.values()].sort((a, b) => a - b);
  const early = times.filter((at) => at <= 500);
  agenda.run(500);
  assert.deepEqual(fired, early);
  agenda.run(1009);
  assert.deepEqual([fired, agenda.next], [times, Infinity]);
});
