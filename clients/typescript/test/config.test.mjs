// LOCKD_CONFIG, and the JSON file beside the one that it names.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";
import { Client, using } from "lockd";
import { connect, mockMember } from "./support.mjs";

const { refused, secrets, paths } = JSON.parse(readFileSync(new URL("../../vectors-config.json", import.meta.url)));
const nothing = () => {};

/** Points the variable at a new directory, and returns a function that makes paths in it. */
function configure(t) {
  const directory = mkdtempSync(join(tmpdir(), "lockd-config-"));
  process.env.LOCKD_CONFIG = join(directory, "lockd.yaml");
  t.after(() => {
    rmSync(directory, { recursive: true });
    for (const name of ["CONFIG", "URLS", "CREDENTIAL_FILE"]) delete process.env[`LOCKD_${name}`];
  });
  return (name) => join(directory, name);
}

test("the default client follows the variable, and reads each file once", async (t) => {
  const path = configure(t);
  for (const [named, read] of Object.entries({ "a.yaml": "a.json", "b.yml": "b.json", "c.conf": "c.conf.json" })) {
    const member = await mockMember(t);
    const fields = { version: 1, urls: [member.urls], "tls-ca": null, unknown: 1 };
    writeFileSync(path(read), `\uFEFF${JSON.stringify(fields)}\r\n`);
    process.env.LOCKD_CONFIG = path(named);
    await using("a", nothing);
    rmSync(path(read));
    await using("a", { urls: [] }, nothing);
    assert.equal(member.released.length, 2);
    assert.throws(() => new Client(), new RegExp(`${read}.*lockd access export`));
  }
});

test("the credential comes from the option, the variable or the file", async (t) => {
  const path = configure(t);
  const shown = async (options) => {
    const member = await mockMember(t);
    writeFileSync(path("lockd.json"), JSON.stringify({ version: 1, urls: [member.urls], "credential-file": "file" }));
    const header = new Promise((resolve) => member.on("request", ({ headers }) => resolve(headers.authorization)));
    await connect(t, options).using("a", nothing);
    return header;
  };
  for (const name of ["file", "variable", "option"]) writeFileSync(path(name), name);
  assert.equal(await shown(), "Bearer file");
  process.env.LOCKD_CREDENTIAL_FILE = path("variable");
  assert.equal(await shown(), "Bearer variable");
  assert.equal(await shown({ credentialFile: path("option") }), "Bearer option");
});

test("two dots after a symbolic link lead where the system goes", (t) => {
  const path = configure(t);
  mkdirSync(path("team/release"), { recursive: true });
  symlinkSync("team/release", path("current"));
  writeFileSync(path("team/lockd.json"), '{"version": 1, "urls": ["127.0.0.1:1"], "credential-file": "secret"}');
  writeFileSync(path("team/secret"), "secret");
  process.env.LOCKD_CONFIG = `${path("current")}/../lockd.yaml`;
  assert.doesNotThrow(() => connect(t));
});

test("endpoints that other clients would follow cause a warning", (t) => {
  writeFileSync(configure(t)("lockd.json"), JSON.stringify({ version: 1, urls: ["127.0.0.1:1"] }));
  t.after(() => delete process.env.LOCKD_ENDPOINTS);
  process.env.LOCKD_ENDPOINTS = "127.0.0.1:2";
  assert.match(connect(t).warnings.join(), /lockd.json.*LOCKD_ENDPOINTS/);
});

test("with addresses the file is not read", (t) => {
  writeFileSync(configure(t)("lockd.json"), "nonsense");
  connect(t, { urls: "127.0.0.1:1" });
  process.env.LOCKD_URLS = "127.0.0.1:1";
  connect(t);
});

test("a wrong file is named with its key", (t) => {
  const file = configure(t)("lockd.json");
  for (const [content, word] of [...refused, [" ".repeat(2 ** 20 + 1), "1 MiB"]]) {
    writeFileSync(file, typeof content === "string" ? content : JSON.stringify(content));
    const namesBoth = ({ message }) => message.includes(file) && message.includes(word);
    assert.throws(() => new Client(), namesBoth);
  }
});

test("an error shows a mistyped path, but no secret", (t) => {
  configure(t);
  const isSilent = (error) => !/hush/i.test(inspect(error));
  for (const value of secrets) {
    process.env.LOCKD_CONFIG = value;
    const withKey = { urls: "127.0.0.1:1", tls: { cert: value, key: value } };
    for (const options of [{}, { urls: value }, withKey]) assert.throws(() => new Client(options), isSilent, value);
  }
  for (const ca of paths) {
    const namesIt = ({ message }) => message.includes(ca);
    assert.throws(() => new Client({ urls: "127.0.0.1:1", tls: { ca } }), namesIt);
  }
});

test("a directory is refused", (t) => {
  const path = configure(t);
  mkdirSync(path("lockd.json"));
  assert.throws(() => new Client(), /regular file/);
  process.env.LOCKD_CONFIG = path("");
  assert.throws(() => new Client(), new RegExp(`set it to ${path("lockd.yaml")}`));
});
