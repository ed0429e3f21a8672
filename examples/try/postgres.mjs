// A driver of chaos try for an advisory lock of PostgreSQL: node postgres.mjs postgres://user@127.0.0.1/database
import { createInterface } from "node:readline";
import pg from "pg";

let holder; // the lock belongs to one connection, so it must not go through a pool

async function answer({ op, name, busy_ms: busy = 0 }) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busy); // blocks the event loop, as work does
  if (op === "lock") {
    const connection = new pg.Client(process.argv[2]).on("error", console.error);
    await connection.connect();
    await connection.query("SELECT pg_advisory_lock(hashtextextended($1, 0))", [name]).catch((error) => {
      connection.end();
      throw error;
    });
    holder = connection;
  } else if (op === "held" || op === "use") {
    await holder?.query("SELECT 1");
  } else if (op === "unlock") {
    const connection = holder;
    holder = undefined;
    await connection.query("SELECT pg_advisory_unlock_all()").finally(() => connection.end());
  }
  return { held: holder !== undefined };
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await answer(JSON.parse(line)).catch((error) => ({ error: String(error) }))));
}
process.exit();
