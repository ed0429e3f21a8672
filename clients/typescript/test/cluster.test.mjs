// The public API, with real servers.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { getEventListeners, once } from "node:events";
import { createRequire } from "node:module";
import { after, test } from "node:test";
import { Worker } from "node:worker_threads";
import * as lockd from "lockd";
import { startCluster } from "lockd/testing";
import { connect } from "./support.mjs";

const require = createRequire(import.meta.url);
const { urls, endpoints, stop } = await startCluster();
after(stop);

function releaseByToken(name, { token }) {
  execFileSync(process.env.LOCKD || "lockd", ["release", name, String(token), "--endpoints", endpoints.join()]);
}

test("import and require give the same objects", () => {
  assert.deepEqual({ ...lockd }, { ...require("lockd") });
  assert.equal(require("lockd/testing").startCluster, startCluster);
});

test("the manifest for installs from Git agrees with the package and its tools", () => {
  const [root, tools, own] = ["../../../", "../../", "../"].map((directory) => require(`${directory}package.json`));
  const entries = ({ main, types, exports, typesVersions, engines }) => [main, types, exports, typesVersions, engines];
  assert.equal(JSON.stringify(entries(root)).replaceAll("clients/typescript/", ""), JSON.stringify(entries(own)));
  assert.deepEqual({ ...tools.devDependencies, ...root.devDependencies }, tools.devDependencies);
});

test("others see the holder until it releases", async (t) => {
  const client = connect(t, { urls, owner: "tester" });
  for (const name of ["plain", "../a//b/check?x=%2F#ä😀"]) {
    const { token, release } = await client.lock(name, { value: "line\n" });
    const exclusive = { seats: 0, shared: false, seat: 0, holders: 1 };
    const holder = { token, owner: "tester", value: "line\n", waiters: 0, kept: false, ...exclusive };
    assert.deepEqual(await lockd.holder(name, { urls }), holder);
    await assert.rejects(lockd.lock(name, { urls, waitMs: 0 }), { code: "busy" });
    assert.deepEqual(await client.holder(name), holder);
    await release();
    assert.equal(await client.holder(name), undefined);
  }
});

test("using releases on every path, and prefers the error of the work to the loss", async (t) => {
  const client = connect(t, { urls });
  const keepAlive = setInterval(() => {}, 1e6); // a held lock alone lets the process exit
  t.after(() => clearInterval(keepAlive));
  const failure = new Error("of the work");
  assert.equal(await lockd.using("using", { urls }, (lock) => lock.held), true);
  await assert.rejects(
    client.using("using", { waitMs: 0 }, () => Promise.reject(failure)),
    failure,
  );
  const lose = async (lock) => {
    releaseByToken("using", lock);
    await once(lock.signal, "abort");
  };
  await assert.rejects(client.using("using", { ttlMs: 3000, waitMs: 0 }, lose), { code: "lost", message: /servers/ });
  const loseAndFail = (lock) => lose(lock).then(() => Promise.reject(failure));
  await assert.rejects(client.using("using", { ttlMs: 3000 }, loseAndFail), failure);
});

test("a minimum time outlasts the release", async (t) => {
  const client = connect(t, { urls });
  await client.using("nightly", { atLeastMs: 600_000 }, () => {});
  assert.equal((await client.holder("nightly")).kept, true);
  await assert.rejects(client.lock("nightly", { waitMs: 0 }), { code: "busy" });
});

test("closing ends waits and frees locks", async (t) => {
  const client = connect(t, { urls });
  const { signal } = new AbortController();
  const lock = await client.lock("closing", { signal });
  const waiter = assert.rejects(client.lock("closing", { signal }), { code: "unavailable", message: /closed/ });
  await client[Symbol.asyncDispose]();
  await waiter;
  assert.deepEqual([lock.held, lock.signal.aborted, getEventListeners(signal, "abort")], [false, true, []]);
  assert.equal(await lockd.holder("closing", { urls }), undefined);
  await assert.rejects(lock.release(), { code: "lost", message: /closed/ });
  await assert.rejects(client.lock("closing"), /the client is closed/);
});

test("it works inside a worker thread", async () => {
  const source = `const { parentPort, workerData } = require("node:worker_threads");
    require(workerData.path).using("nested", workerData, (lock) => lock.held)
      .then((held) => parentPort.postMessage(held))`;
  const worker = new Worker(source, { eval: true, workerData: { urls, path: require.resolve("lockd") } });
  assert.deepEqual(await Promise.all([once(worker, "message"), once(worker, "exit")]), [[true], [0]]);
});

test("a cluster that does not start says why", async () => {
  await assert.rejects(startCluster({ binary: "/no/such/lockd" }), /ENOENT.*PATH/);
  await assert.rejects(startCluster({ binary: process.execPath }), /did not start/);
});
