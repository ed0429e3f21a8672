// What takes a process of its own: exits, a blocked event loop, fake clocks and a failing worker.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { mockMember, runProgram } from "./support.mjs";

test("a holder renews while its loop is blocked, and can exit", async (t) => {
  const member = await mockMember(t);
  const source = `import fs from "node:fs";
    import { lock } from "lockd";
    const mine = await lock("a");
    fs.writeSync(1, "held\\n");
    fs.readFileSync(0);
    console.log(mine.held);`;
  const program = runProgram(t, source, { LOCKD_URLS: member.urls });
  assert.equal(await program.line(), "held");
  for (let renewals = 0; renewals < 3; renewals++) await once(member, "asked");
  program.stdin.end();
  assert.deepEqual([await program.line(), await program.status, member.released], ["true", 0, []]);
});

test("the first wait of a process begins and ends while its loop is blocked", async (t) => {
  const member = await mockMember(t, "WAITING");
  const source = `import fs from "node:fs";
    import { lock } from "lockd";
    const wait = lock("a", { waitMs: 2000 }).catch((error) => error.code);
    fs.readFileSync(0);
    console.log(await wait);`;
  const program = runProgram(t, source, { LOCKD_URLS: member.urls });
  await once(member, "released", { signal: AbortSignal.timeout(30_000) });
  program.stdin.end();
  assert.equal(await program.line(), "busy");
});

test("a blocked loop gives back a grant and the waits of all its clients, and asks again", async (t) => {
  const [granting, queueing] = [await mockMember(t, "WAITING"), await mockMember(t, "WAITING")];
  const source = `import fs from "node:fs";
    import { once } from "node:events";
    import { lock } from "lockd";
    const waits = [lock("a", { ttlMs: 2000 }), lock("b", { urls: "${queueing.urls}" })];
    await once(process, "SIGUSR2");
    fs.writeSync(1, "blocked\\n");
    fs.readFileSync(0);
    console.log((await Promise.all(waits)).map(({ held }) => held).join());`;
  const program = runProgram(t, source, { LOCKD_URLS: granting.urls });
  await Promise.all([once(granting, "asked"), once(queueing, "asked")]);
  program.kill("SIGUSR2");
  assert.equal(await program.line(), "blocked");
  granting.state = "HELD";
  await Promise.all([once(granting, "released"), once(queueing, "released")]);
  queueing.state = "HELD";
  program.stdin.end();
  assert.deepEqual([await program.line(), granting.opened, queueing.opened], ["true,true", ["1", "2"], ["1", "2"]]);
});

test("locks and releases keep the process alive, and its spare is released at the exit", async (t) => {
  const member = await mockMember(t);
  const source = `import { using } from "lockd";
    for (const name of ["a", "b"]) await using(name, () => {});
    console.log("done");`;
  const program = runProgram(t, source, { LOCKD_URLS: member.urls });
  assert.deepEqual([await program.line(), await program.status, member.released], ["done", 0, ["1", "2", "3"]]);
});

test("a module that NODE_OPTIONS preloads does not run in the worker", async (t) => {
  const member = await mockMember(t);
  const preload = "import { isMainThread } from 'node:worker_threads'; if (!isMainThread) process.exit(1)";
  const variables = {
    LOCKD_URLS: member.urls,
    NODE_OPTIONS: `--input-type=module --import="data:text/javascript,${preload}"`,
  };
  const program = runProgram(t, `import { lock } from "lockd"; console.log((await lock("a")).held)`, variables);
  assert.equal(await program.line(), "true");
});

const fakes = `
  const { mock } = await import("node:test");
  const http = (await import("node:http")).default;
  const forbidden = () => { throw new Error("a replaced function was called"); };
  let fakeTime = 0;
  for (const clock of [Date, performance]) mock.method(clock, "now", () => fakeTime);
  process.hrtime = Object.assign(() => [fakeTime, 0], { bigint: () => BigInt(fakeTime) });
  globalThis.performance = { now: () => fakeTime };
  for (const name of ["setTimeout", "setInterval", "setImmediate", "queueMicrotask", "fetch"]) {
    globalThis[name] = forbidden;
  }
  http.request = forbidden;`;
const load = `const { lock } = await import("lockd");`;

for (const platform of ["linux", "darwin"]) {
  for (const [when, setup] of Object.entries({ before: fakes + load, after: load + fakes })) {
    test(`${platform}: fake clocks ${when} the import neither end nor prolong a lease`, async (t) => {
      const member = await mockMember(t);
      const source = `import fs from "node:fs";
        ${setup}
        const mine = await lock("a", { ttlMs: 2000 });
        fakeTime = 1e15;
        fs.writeSync(1, mine.held + "\\n");
        fakeTime = 0;
        while (mine.held);
        fs.writeSync(1, await mine.release().catch((error) => error.code + "\\n"));`;
      // The worker does not load this module, and has to use the same clock all the same.
      const preload = `--require ${JSON.stringify(fileURLToPath(new URL("platform.cjs", import.meta.url)))}`;
      const program = runProgram(t, source, { LOCKD_URLS: member.urls, NODE_OPTIONS: preload, PLATFORM: platform });
      assert.equal(await program.line(), "true");
      member.intercept = (_, response) => response.writeHead(503).end();
      assert.equal(await program.line(), "lost");
    });
  }
}

test("if the worker fails, its locks are lost, waiters fail, and the next lock starts another", async (t) => {
  const [granting, queueing] = [await mockMember(t), await mockMember(t, "WAITING")];
  const source = `import { once } from "node:events";
    import { lock } from "lockd";
    const started = once(process, "worker");
    const mine = await lock("a");
    const waiter = lock("b", { urls: "${queueing.urls}" }).catch((error) => error.message);
    await (await started)[0].terminate();
    console.log(await waiter);
    console.log(mine.held, await mine.release().catch((error) => error.message));
    console.log((await lock("c")).held);`;
  const program = runProgram(t, source, { LOCKD_URLS: granting.urls });
  assert.match(await program.line(), /^lockd: unavailable: b: .*worker thread failed/);
  assert.match(await program.line(), /^false lockd: lost: a: .*worker thread failed/);
  assert.deepEqual([await program.line(), await program.status], ["true", 0]);
});

test("the worker ends when no client needs it, and comes back", async (t) => {
  const member = await mockMember(t);
  const source = `import { once } from "node:events";
    import { Client, lock } from "lockd";
    const started = once(process, "worker");
    const keepAlive = setInterval(() => {}, 1e6);
    const listeners = process.listenerCount("exit");
    const client = new Client();
    await client.using("a", () => {});
    await client.close();
    await once((await started)[0], "exit");
    clearInterval(keepAlive);
    console.log(process.listenerCount("exit") - listeners, (await lock("b")).held);`;
  assert.equal(await runProgram(t, source, { LOCKD_URLS: member.urls }).line(), "0 true");
});

test("a lock that is dropped while held is renewed with a warning that says where it was taken", async (t) => {
  const member = await mockMember(t);
  const source = `import { Client } from "lockd";
    import v8 from "node:v8";
    import vm from "node:vm";
    v8.setFlagsFromString("--expose-gc");
    const collecting = setInterval(vm.runInNewContext("gc"), 20);
    const warn = (message) => (console.log(JSON.stringify(message)), clearInterval(collecting));
    const client = new Client({ logger: { warn } });
    const { release } = await client.lock("kept");
    globalThis.release = release;
    class Job { async start() { this.lock = await client.lock("dropped"); } }
    void new Job().start();`;
  const program = runProgram(t, source, { LOCKD_URLS: member.urls });
  assert.match(await program.line(), /the lock dropped was dropped without a release.*at Job.start/);
  assert.deepEqual([await program.line(), await program.status, member.released], [undefined, 0, []]);
});
