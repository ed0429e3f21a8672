import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { connect, mockMember, runProgram } from "./support.mjs";

const scratch = mkdtempSync(join(tmpdir(), "lockd-tls-"));
after(() => rmSync(scratch, { recursive: true }));

/** Writes the certificates of a cluster, and returns the paths of a client's files and the data of a member's. */
function setUp(name) {
  const into = join(scratch, name);
  execFileSync(process.env.LOCKD || "lockd", ["setup", "127.0.0.1", "--into", into]);
  const paths = (directory, ca, name) => {
    const path = (file) => join(into, directory, file);
    return { ca: path(ca), cert: path(`${name}.pem`), key: path(`${name}.key`) };
  };
  return {
    client: paths("app", "member-ca.pem", "client"),
    member: contents(paths("member-1", "client-ca.pem", "member")),
  };
}

function contents(paths) {
  return Object.fromEntries(Object.entries(paths).map(([field, path]) => [field, readFileSync(path)]));
}

const ours = setUp("ours");
const secureMember = (t) => mockMember(t, "HELD", createServer({ ...ours.member, requestCert: true }));

test("a client certificate comes from files, from data or from the environment", async (t) => {
  const { urls } = await secureMember(t);
  for (const tls of [ours.client, contents(ours.client)]) {
    assert.equal(await connect(t, { urls, tls }).using("a", (lock) => lock.held), true);
  }
  const { ca, cert, key } = ours.client;
  const variables = { LOCKD_URLS: urls, LOCKD_TLS_CA: ca, LOCKD_TLS_CERT: cert, LOCKD_TLS_KEY: key };
  const program = runProgram(t, `import { lock } from "lockd"; console.log((await lock("a")).held)`, variables);
  assert.equal(await program.line(), "true");
});

test("the files of LOCKD_CONFIG are found from its directory, and a variable replaces one of them", async (t) => {
  const { urls } = await secureMember(t);
  const paths = { "tls-ca": "app/member-ca.pem", "tls-cert": "app/client.pem", "tls-key": "missing.key" };
  writeFileSync(join(scratch, "ours/team.json"), JSON.stringify({ version: 1, urls: [urls], ...paths }));
  const variables = { LOCKD_CONFIG: join(scratch, "ours/team.yaml"), LOCKD_TLS_KEY: ours.client.key };
  const program = runProgram(t, `import { lock } from "lockd"; console.log((await lock("a")).held)`, variables);
  assert.equal(await program.line(), "true");
});

test("the default CAs of the caller's thread are trusted, also if they change while the worker runs", async (t) => {
  const { urls } = await secureMember(t);
  const { ca, ...identity } = ours.client;
  const [client, before] = [connect(t, { urls, tls: identity }), getCACertificates("default")];
  t.after(() => setDefaultCACertificates(before));
  await assert.rejects(client.lock("a", { ttlMs: 2000 }), { code: "unavailable", message: /certificate/ });
  setDefaultCACertificates([readFileSync(ca, "utf8")]);
  assert.equal(await client.using("a", (lock) => lock.held), true);
});

test("a server of another CA is refused, and replaced files are picked up", async (t) => {
  const { urls } = await secureMember(t);
  const tls = setUp("other").client;
  const client = connect(t, { urls, tls });
  await assert.rejects(client.lock("a", { ttlMs: 2000 }), { code: "unavailable", message: /certificate/ });
  for (const field of ["ca", "cert", "key"]) cpSync(ours.client[field], tls[field]);
  assert.equal(await client.using("a", (lock) => lock.held), true);
});
