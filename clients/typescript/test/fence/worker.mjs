// The Node worker of examples/sql/mixed_test.go.
import { createInterface } from "node:readline";
import { raiseMark, Stale } from "lockd/fence";
import { newPool, transaction, value } from "./drivers.mjs";

const pool = newPool();
for await (const token of createInterface({ input: process.stdin })) {
  try {
    await transaction(pool, async (connection) => {
      await raiseMark(connection, "report", BigInt(token));
      const body = await value(connection, "SELECT body FROM document");
      await connection.query(`UPDATE document SET body = '${body}n'`);
    });
    console.log("committed");
  } catch (error) {
    if (!(error instanceof Stale)) throw error;
    console.log("stale");
  }
}
await pool.end();
