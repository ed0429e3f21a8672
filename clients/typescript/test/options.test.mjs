// Keys that a function does not take. The signal has aborted, so no call gets as far as a connection.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as lockd from "lockd";
import { connect } from "./support.mjs";

const urls = "127.0.0.1:1";
const signal = AbortSignal.abort("accepted");
const isAccepted = (reason) => reason === "accepted";
const naming = (key) => ({ name: "TypeError", message: new RegExp(`use ${key}$`) });
const keysIn = (warnings) => warnings.map((message) => /unknown option "(.*)"/.exec(message)[1]);

test("a wrong key is an error that names the right one", async (t) => {
  const client = connect(t, { urls });
  for (const key of ["wait", "ttl", "atLeast", "atMost"]) {
    await assert.rejects(client.lock("a", { signal, [key]: 0 }), naming(`${key}Ms`));
    await assert.rejects(lockd.using("a", { urls, signal, [key]: 0 }, assert.fail), naming(`${key}Ms`));
  }
  await assert.rejects(client.lockAll(["a"], { signal, wait: 0, waitMs: undefined }), naming("waitMs"));
  await assert.rejects(lockd.lockAll(["a"], { urls, signal, ttl: 5 }), naming("ttlMs"));
  await assert.rejects(lockd.lock("a", { signal, url: urls }), naming("urls"));
  await assert.rejects(lockd.holder("", { url: urls }), naming("urls"));
  assert.throws(() => lockd.watch("", { signal, url: urls }), naming("urls"));
  assert.throws(() => new lockd.Client({ url: urls }), naming("urls"));
});

test("a wrong key is only a warning if the right one is given, or does not apply", async (t) => {
  const client = connect(t, { urls, ttl: 5 });
  await assert.rejects(client.lock("a", { signal, wait: 1, waitMs: 0, url: urls }), isAccepted);
  await assert.rejects(client.lockAll(["a"], { signal, atLeast: 5 }), isAccepted);
  client.watch("", { atMost: 5 });
  assert.deepEqual(keysIn(client.warnings), ["ttl", "wait", "url", "atLeast", "atMost"]);
});

test("any other key that has a value gets one warning", async (t) => {
  const emitWarning = t.mock.method(process, "emitWarning", () => {});
  const client = connect(t, { urls, tls: { pfx: "x" } });
  for (const options of [{ retries: 1, unset: undefined }, { retries: 2 }, { constructor: 1 }]) {
    await assert.rejects(client.lock("a", { signal, ...options }), isAccepted);
  }
  await assert.rejects(lockd.lock("a", { urls, signal, retries: 3, timeout: 1 }), isAccepted);
  assert.deepEqual(keysIn(client.warnings), ["pfx", "retries", "constructor"]);
  assert.deepEqual(keysIn(emitWarning.mock.calls.map((call) => call.arguments[0])), ["timeout"]);
});

test("the getter of an unknown key is not called", async (t) => {
  const client = connect(t, { urls });
  const options = Object.defineProperty({ signal }, "secret", { enumerable: true, get: assert.fail });
  await assert.rejects(client.lock("a", options), isAccepted);
  assert.deepEqual(keysIn(client.warnings), ["secret"]);
});

test("the keys that are remembered have a bound", (t) => {
  const options = Object.fromEntries(Array.from({ length: 1000 }, (_, index) => [`key${index}`, 1]));
  const { length } = connect(t, { urls, ...options }).warnings;
  assert.ok(length > 0 && length <= 100, `${length} warnings`);
});
