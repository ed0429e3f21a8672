// Takes and releases a lock through api.ts, which clients/test generates from a server's /openapi.json.
import assert from "node:assert/strict";
import { Api } from "./api.js";

const { holdsHold, holdsUnhold } = new Api({ baseUrl: process.argv[2] }).v1;

async function ask() {
  const request = { name: "generated", ttl: "600s", noWait: true };
  let answer = await holdsHold(request);
  while (answer.state === "WAITING") answer = await holdsHold({ ...request, ticket: answer.ticket });
  return answer;
}

const first = await ask();
assert.equal(first.state, "HELD");
assert.equal((await ask()).state, "BUSY");
assert.equal((await holdsUnhold({ ticket: first.ticket })).state, "RELEASED");
assert.ok(BigInt((await ask()).token!) > BigInt(first.token!));
