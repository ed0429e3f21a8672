// The Node callers of `bench languages`: node callers.mjs LIBRARY pairs|idle COUNT SECONDS ADDRESSES.
//
// It prints one line of JSON, the type `usage` of bench/runtimes.go, and fails if a call fails.
import { readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const countThreads = () => readdirSync("/proc/self/task").length;

/** Returns a function that tells what the process has used since this call. */
function startMeter() {
  const began = performance.now();
  const cpu = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(cpu);
    return { seconds: (performance.now() - began) / 1e3, cpuSeconds: (user + system) / 1e6 };
  };
}

async function pairs(acquire, names, ms) {
  let done = 0;
  let stop = false;
  const callers = names.map(async (name) => {
    while (!stop) {
      const lock = await acquire(name);
      await lock.release();
      done++;
    }
  });
  await sleep(ms); // the warm-up
  const readMeter = startMeter();
  const before = done;
  await sleep(ms);
  const usage = { ...readMeter(), pairs: done - before };
  stop = true;
  await Promise.all(callers);
  return usage;
}

async function idle(acquire, names, ms) {
  const locks = [];
  for (const name of names) locks.push(await acquire(name));
  await sleep(ms); // the warm-up, in which Node compiles the renewals and collects the garbage of the acquisitions
  const readMeter = startMeter();
  await sleep(ms);
  const usage = { ...readMeter(), threads: countThreads(), held: locks.filter((lock) => lock.held).length };
  for (const lock of locks) await lock.release();
  return usage;
}

async function connect(library, addresses) {
  if (library === "node-redlock") {
    const { default: Redis } = await import("ioredis");
    const { default: Redlock } = await import("redlock");
    const redis = new Redis(`redis://${addresses}`);
    const redlock = new Redlock([redis]);
    return { acquire: (name) => redlock.acquire([name], 10_000), close: () => redlock.quit() };
  }
  const lockd = await import("lockd");
  const urls = addresses.split(",");
  return { acquire: (name) => lockd.lock(name, { urls }) };
}

const [library, workload, count, seconds, addresses] = process.argv.slice(2);
const threadsBefore = countThreads();
const { acquire, close } = await connect(library, addresses);
const names = Array.from({ length: Number(count) }, (_, number) => `${process.pid}-${number}`);
const usage = await { pairs, idle }[workload](acquire, names, Number(seconds) * 1e3);
await close?.();
console.log(JSON.stringify({ ...usage, threadsBefore }));
