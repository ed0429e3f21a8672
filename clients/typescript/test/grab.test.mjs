// A grab is a detached ticket: with real servers, and on a fake clock.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { after, describe, test } from "node:test";
import { startCluster } from "lockd/testing";
import { Simulation } from "./simulation.mjs";
import { connect, revoke, runProgram } from "./support.mjs";

const { urls, stop } = await startCluster();
after(stop);

const HOUR_MS = 3_600_000;
const CHECK = "/v1/sessions/0/detach";
const DETACH = /sessions\/[1-9]\d*\/detach/;

/** Starts a proxy. `intercept` gets the path and the body of each request, and may return a status to answer with. */
async function startProxy(t, intercept) {
  const proxy = createServer(async (request, response) => {
    const { method, url } = request;
    const body = method === "POST" ? await text(request) : undefined;
    const status = await intercept(`${url} ${body}`);
    const answer = status ? new Response("", { status }) : await fetch(`${urls[0]}${url}`, { method, body });
    response.writeHead(answer.status).end(await answer.text());
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close().closeAllConnections());
  return `127.0.0.1:${proxy.address().port}`;
}

async function sessionsOf(owner) {
  const { sessions } = await (await fetch(`${urls[0]}/v1/sessions`)).json();
  return sessions.filter((session) => session.owner === owner);
}

describe("with real servers", () => {
  test("a grab is held by its owner, and its release leaves no session", async (t) => {
    const [grabber, client] = [connect(t, { urls, owner: "ana" }), connect(t, { urls })];
    const token = await grabber.grab(t.name, HOUR_MS);
    await grabber.close();
    const holder = await client.holder(t.name);
    assert.deepEqual([holder.token, holder.owner, holder.kept], [token, "ana", false]);
    assert.equal((await sessionsOf("ana"))[0].ttl, "3600s");
    await client.release(t.name, token);
    assert.deepEqual(await sessionsOf("ana"), []);
  });

  test("a revoked grab keeps the next caller out until its release", async (t) => {
    const client = connect(t, { urls });
    const token = await client.grab(t.name, HOUR_MS);
    await revoke(urls, t.name, { token });
    await assert.rejects(client.grab(t.name, HOUR_MS), { code: "busy" });
    await client.release(t.name, token);
    assert.ok((await client.grab(t.name, HOUR_MS)) > token);
  });

  test("callers of one client get a name one after another", async (t) => {
    const client = connect(t, { urls });
    const takeTurn = async () => {
      const token = await client.grab(t.name, HOUR_MS, { waitMs: 60_000 });
      assert.equal((await client.holder(t.name)).token, token);
      await client.release(t.name, token);
      return token;
    };
    const tokens = await Promise.all(Array.from({ length: 20 }, takeTurn));
    assert.ok(tokens.every((token, index) => index === 0 || token > tokens[index - 1]));
  });

  test("an observer sees the wait and the hold", async (t) => {
    const seen = [];
    await connect(t, { urls, observer: ({ kind, outcome }) => seen.push(`${kind} ${outcome}`) }).grab(t.name, HOUR_MS);
    assert.deepEqual(seen, ["wait granted", "hold released"]);
  });

  for (const moment of [/sessions\/0/, /"ticket":"0"/, /"ticket":"[1-9]/, DETACH]) {
    test(`a grab that is aborted at ${moment} leaves no lock`, async (t) => {
      const controller = new AbortController();
      const proxied = connect(t, {
        urls: await startProxy(t, (request) => void (moment.test(request) && controller.abort(new Error("enough")))),
      });
      await assert.rejects(proxied.grab(t.name, HOUR_MS, { signal: controller.signal }), /enough/);
      await proxied.close();
      assert.equal(await connect(t, { urls }).holder(t.name), undefined);
    });
  }

  test("a process that exits at once after a grab keeps the lock", async (t) => {
    const source = `import { grab } from "lockd"; await grab("${t.name}", ${HOUR_MS}); process.exit(0)`;
    assert.equal(await runProgram(t, source, { LOCKD_URLS: urls.join() }).status, 0);
    assert.equal((await connect(t, { urls }).holder(t.name)).kept, false);
  });

  test("a process that exits during a grab leaves no lock", async (t) => {
    const source = `import { grab } from "lockd";
      process.stdin.on("data", () => process.exit(7));
      await grab("${t.name}", ${HOUR_MS})`;
    const LOCKD_URLS = await startProxy(t, async (request) => {
      if (!DETACH.test(request)) return undefined;
      const [path, body] = request.split(" ");
      await fetch(`${urls[0]}${path}`, { method: "POST", body });
      program.stdin.write("\n");
      await program.status;
      return 502;
    });
    const program = runProgram(t, source, { LOCKD_URLS });
    assert.equal(await program.status, 7);
    assert.equal(await connect(t, { urls }).holder(t.name), undefined);
  });

  for (const status of [403, 404, 405, 501]) {
    test(`if the call gets ${status}, a minimum time keeps the lock`, async (t) => {
      let isOld = true;
      const client = connect(t, {
        urls: await startProxy(t, (request) => isOld && /\/detach /.test(request) && status),
      });
      const token = await client.grab(t.name, HOUR_MS);
      const holder = await client.holder(t.name);
      assert.deepEqual([holder.token, holder.kept], [token, true]);
      await client.release(t.name, token);
      isOld = false;
      await client.grab(t.name, HOUR_MS);
      assert.equal((await client.holder(t.name)).kept, false);
    });
  }

  for (const status of [404, 502]) {
    test(`a stray ${status} does not fail a detach`, async (t) => {
      let detaches = 0;
      const intercept = (request) => DETACH.test(request) && detaches++ === 0 && status;
      const client = connect(t, { urls: await startProxy(t, intercept) });
      await client.grab(t.name, HOUR_MS);
      assert.deepEqual([detaches, (await client.holder(t.name)).kept], [2, false]);
    });
  }
});

describe("on a fake clock", () => {
  const DETACHED = { status: 200, json: { status: "OK" } };
  const refusal = (status, cause) => ({ status, json: { details: [{ result: { status: cause } }] } });
  const grab = (simulation, name = "a", waitMs = 0) => simulation.acquire(name, { grabTtlMs: HOUR_MS, waitMs });

  /** Returns a simulation with the client's first grab, and the call that detaches its ticket "1". */
  function untilDetach(waitMs) {
    const simulation = new Simulation();
    const id = grab(simulation, "a", waitMs);
    simulation.reply(simulation.one(), refusal(404, "UNKNOWN_SESSION"));
    simulation.decide(simulation.one());
    simulation.decide(simulation.one());
    return { simulation, id, call: simulation.one() };
  }

  function failUntil(simulation, condition, status = 503) {
    while (!condition()) {
      simulation.pass(10, () => {
        for (const call of simulation.take()) simulation.reply(call, { status });
      });
    }
  }

  test("a grab checks once, and is forgotten without a release", () => {
    const { simulation, id, call } = untilDetach();
    assert.deepEqual([call.path, call.ttl, simulation.taken], ["/v1/sessions/1/detach", "3600.000s", []]);
    simulation.reply(call, DETACHED);
    simulation.command("handOver", id);
    simulation.pass(20_000);
    assert.deepEqual([simulation.taken, simulation.take()], [[id], []]);
    grab(simulation);
    const [{ ttlMs, atLeastMs }] = simulation.one().tickets;
    assert.deepEqual([ttlMs, atLeastMs], [10_000, undefined]);
  });

  test("grabs share a check, and fall back at once", () => {
    for (const reply of [{ status: 404 }, { status: 405 }, refusal(501, "UNSUPPORTED")]) {
      const simulation = new Simulation();
      for (const name of "ab") grab(simulation, name);
      simulation.reply(simulation.one(), reply);
      const { member, tickets } = simulation.one();
      assert.deepEqual([member.index, ...tickets.map(({ atLeastMs }) => atLeastMs)], [0, HOUR_MS, HOUR_MS]);
    }
  });

  test("a check that fails is repeated", () => {
    for (const status of [0, 401, 429, 503]) {
      const simulation = new Simulation();
      grab(simulation);
      simulation.reply(simulation.one(), { status });
      const { member, path } = simulation.next();
      assert.deepEqual([member.index, path], [1, CHECK]);
    }
  });

  test("an outage is reported as soon as for a lock", () => {
    for (const waitMs of [0, 2000, Infinity]) {
      const [ofGrab, ofLock] = [HOUR_MS, undefined].map((grabTtlMs) => {
        const simulation = new Simulation();
        const id = simulation.acquire("a", { grabTtlMs, waitMs });
        failUntil(simulation, () => simulation.news(id, "ended"));
        return [simulation.clock.at, simulation.news(id, "ended").problem];
      });
      assert.deepEqual(ofGrab, ofLock);
    }
  });

  test("a detached ticket that its caller has not taken is cancelled, with retries beyond its short TTL", () => {
    const { simulation, id, call } = untilDetach();
    simulation.isBlocked = true;
    simulation.reply(call, DETACHED);
    simulation.command("cancel", id);
    failUntil(simulation, () => simulation.clock.at > 30_000);
    assert.deepEqual(simulation.next().tickets, [{ action: "CANCEL", ticket: "1" }]);
  });

  test("a grab survives an outage that outlasts its lease", () => {
    for (const isLost of [false, true]) {
      const { simulation, id, call } = untilDetach();
      simulation.reply(call, { status: 503 });
      failUntil(simulation, () => simulation.clock.at > 12_000);
      let next = simulation.next();
      for (; next.tickets; next = simulation.next()) {
        simulation.decide(next, ({ ticket }) => (isLost && ticket === "1" ? { state: "LOST", ticket } : undefined));
      }
      simulation.reply(next, DETACHED);
      assert.equal(simulation.news(id, "granted").token, isLost ? "2" : "1");
    }
  });

  test("an outage after the grant ends the grab", () => {
    for (const [waitMs, maxMs] of Object.entries({ 2000: 6000, 0: 16_000, Infinity: 21_000 })) {
      const { simulation, id, call } = untilDetach(Number(waitMs));
      simulation.reply(call, { status: 503 });
      failUntil(simulation, () => simulation.news(id, "ended"));
      assert.equal(simulation.news(id, "ended").problem.code, "unavailable");
      assert.ok(simulation.clock.at <= maxMs, `${simulation.clock.at} ms`);
    }
  });

  test("a grant that is gone is not offered", () => {
    for (const cause of ["STALE_TOKEN", "UNKNOWN_SESSION"]) {
      const { simulation, id, call } = untilDetach();
      for (let next = call; !simulation.news(id, "ended"); [next] = simulation.take()) {
        if (next.tickets) simulation.decide(next);
        else simulation.reply(next, refusal(400, cause));
      }
      assert.deepEqual([simulation.news(id, "ended").problem.code, simulation.taken], ["unavailable", []]);
    }
  });

  test("a cluster that has lost the call gets a minimum time", () => {
    for (const reply of [refusal(501, "UNSUPPORTED"), { status: 404 }, { status: 403 }]) {
      const { simulation, id, call } = untilDetach();
      let next = call;
      for (; !next.tickets; next = simulation.next()) simulation.reply(next, reply);
      assert.deepEqual([next.tickets, simulation.take()], [[{ action: "CANCEL", ticket: "1" }], []]);
      assert.equal(simulation.clock.at, reply.json ? 0 : 2000);
      simulation.decide(next);
      assert.equal(simulation.serve().at(-1).tickets[0].atLeastMs, HOUR_MS);
      assert.equal(simulation.news(id, "granted").isDetached, false);
      grab(simulation);
      assert.equal(simulation.one().path, CHECK);
    }
  });

  test("a 401 ends the release of a grab without a grant after its short TTL", () => {
    const simulation = new Simulation();
    grab(simulation, "a", Infinity);
    simulation.reply(simulation.one(), refusal(404, "UNKNOWN_SESSION"));
    simulation.decide(simulation.one());
    failUntil(simulation, () => simulation.clock.at > 13_000, 401);
    assert.throws(() => simulation.next(), /no call is coming/);
  });

  test("a 401 does not end the release of a discarded ticket that may be detached", () => {
    const { simulation, call } = untilDetach();
    simulation.reply(call, refusal(400, "STALE_TOKEN"));
    simulation.answer(simulation.one(), { state: "LOST", ticket: "1", revocation: { by: "ana" } });
    failUntil(simulation, () => simulation.clock.at > 70_000, 401);
    assert.deepEqual(simulation.next().tickets, [{ action: "CANCEL", ticket: "1" }]);
  });

  test("a detach that keeps failing ends the grab, although renewals succeed", () => {
    for (const [reply, code, seconds] of [
      [{ status: 503 }, "unavailable", 30],
      [{ status: 400 }, "refused", 2],
      [{ status: 403, json: { details: [{ reason: "INVALID", denial: "FORBIDDEN" }] } }, "refused", 2],
    ]) {
      const { simulation, id, call } = untilDetach(Infinity);
      simulation.reply(call, reply);
      while (!simulation.news(id, "ended") && simulation.clock.at < 60_000) {
        const next = simulation.next();
        if (next.tickets) simulation.decide(next);
        else simulation.reply(next, reply);
      }
      assert.equal(simulation.news(id, "ended")?.problem.code, code);
      assert.equal(Math.round(simulation.clock.at / 1000), seconds);
    }
  });

  test("the answer to the detach of a cancelled grab is ignored", () => {
    const { simulation, id, call } = untilDetach();
    simulation.command("cancel", id);
    simulation.serve();
    simulation.reply(call, { status: 503 });
    assert.throws(() => simulation.next(), /no call is coming/);
  });

  test("a grab whose first offer was withdrawn can be cancelled during its next detach", () => {
    const { simulation, id, call } = untilDetach(Infinity);
    simulation.isBlocked = true;
    simulation.reply(call, DETACHED);
    simulation.pass(20_000, () => simulation.serve());
    simulation.command("resume");
    simulation.decide(simulation.one());
    simulation.decide(simulation.one());
    assert.match(simulation.one().path, DETACH);
    simulation.command("cancel", id);
    assert.deepEqual(simulation.one().tickets, [{ action: "CANCEL", ticket: "2" }]);
  });

  test("a ticket is renewed while its detach waits for others", () => {
    const { simulation } = untilDetach();
    for (let number = 0; number < 20; number++) grab(simulation, String(number));
    simulation.decide(simulation.one());
    simulation.decide(simulation.one());
    assert.equal(simulation.take().length, 15);
    assert.ok(simulation.next().tickets.some(({ ticket }) => ticket === "21"));
  });
});
