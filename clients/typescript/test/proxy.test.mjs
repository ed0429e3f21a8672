// A proxy in front of real servers answers 404 or 501: once while it is reconfigured, or for ever.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createConnection, createServer } from "node:net";
import { after, describe, test } from "node:test";
import { startCluster } from "lockd/testing";
import { connect } from "./support.mjs";

const { urls, stop } = await startCluster();
after(stop);

const CALLS = { open: /v2\/hold/, ask: /"ticket":"[1-9]/, wait: /"wait":true/, renew: /"token":"[1-9]/ };

/** Answers the first request that matches `pattern` with `status`, and if that `lasts`, all the later ones too. */
async function startProxy(t, status, settings) {
  const proxy = Object.assign(createServer(), { refusals: 0 }, settings);
  proxy.on("connection", (socket) => {
    const member = createConnection(Number(urls[0].split(":").at(-1)), "127.0.0.1");
    for (const each of [socket, member]) each.unref().on("error", () => {});
    member.pipe(socket);
    socket.on("close", () => member.destroy());
    socket.on("data", (request) => {
      if (!proxy.pattern?.test(request) || (proxy.refusals > 0 && !proxy.lasts)) return member.write(request);
      proxy.refusals++;
      socket.end(`HTTP/1.1 ${status} No\r\nConnection: close\r\n\r\n`);
      proxy.emit("refused");
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const client = connect(t, { urls: `127.0.0.1:${proxy.address().port}` });
  t.after(() => void proxy.close());
  return { proxy, client };
}

for (const status of [404, 501]) {
  describe(`status ${status}`, { concurrency: true }, () => {
    for (const [call, pattern] of Object.entries(CALLS)) {
      test(`a stray refusal fails no waiter and no holder: ${call}`, async (t) => {
        const { proxy, client } = await startProxy(t, status);
        const name = `${status}/${call}`;
        const lock = await client.lock(name, { ttlMs: 5000 });
        proxy.pattern = pattern;
        const waiters = Array.from({ length: 5 }, async () => (await client.lock(name, { waitMs: 60_000 })).release());
        await once(proxy, "refused");
        await Promise.all([lock.release(), ...waiters]);
      });
    }

    test("a stray refusal fails no watch, query or release by token", async (t) => {
      const { proxy, client } = await startProxy(t, status);
      const name = `${status}/token`;
      const token = await client.grab(name, 600_000);
      proxy.pattern = /v2\/watch|v1\/locks/;
      for (const call of [() => client.holder(name), () => client.release(name, token), () => client.watch().next()]) {
        proxy.refusals = 0;
        await call();
        assert.equal(proxy.refusals, 1);
      }
    });

    test("a refusal that lasts names its cause", async (t) => {
      const { client } = await startProxy(t, status, { pattern: /v[12]\//, lasts: true });
      const error = { code: "refused", message: new RegExp(`HTTP ${status}: check the URL, and that any proxy`) };
      const calls = [client.lock("a"), client.watch().next(), client.holder("a")];
      await Promise.all(calls.map((call) => assert.rejects(call, error)));
    });
  });
}

for (const status of [400, 403, 404, 408, 500, 501, 502, 503, 504]) {
  test(`a release is confirmed in spite of a stray ${status}`, async (t) => {
    const { proxy, client } = await startProxy(t, status, { pattern: /RELEASE/ });
    const name = `${status}/release`;
    await (await client.lock(name, { ttlMs: 600_000 })).release();
    assert.deepEqual([proxy.refusals, client.warnings, await client.holder(name)], [1, [], undefined]);
  });
}
