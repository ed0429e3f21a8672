// depositor.mjs RECIPE FILE ACCOUNT runs the recipe for pg. bank_test.go describes its input and output.
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const [file, account] = process.argv.slice(3);
const require = createRequire(file);
const { Client } = require("pg");
const { Stale } = require("lockd/fence");
const { deposit } = await import(file);

const statements = { call: /^BEGIN/, read: /^SELECT balance/, write: /^UPDATE account/, commit: /^COMMIT/ };
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
let stopAt;

const query = Client.prototype.query;
Client.prototype.query = async function (statement, ...rest) {
  if (stopAt?.test(statement)) {
    console.log("reached");
    await lines.next();
  }
  return query.call(this, statement, ...rest);
};

async function attempt() {
  try {
    await deposit(account);
  } catch (error) {
    if (error instanceof Stale) return "stale";
    if (error.code !== "lost") throw error;
  }
  return "deposited";
}

for await (const moment of lines) {
  stopAt = statements[moment];
  console.log(await attempt());
}
