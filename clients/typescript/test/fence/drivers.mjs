// Hides the differences between pg and mysql2. The tests of examples/sql start the database and create its tables.
import mysql from "mysql2/promise";
import pg from "pg";

export const url = process.env.LOCKD_TEST_DATABASE;
export const isMySQL = url?.startsWith("mysql:");

/** Returns a pool of one connection. */
export function newPool() {
  return isMySQL ? mysql.createPool({ uri: url, connectionLimit: 1 }) : new pg.Pool({ connectionString: url, max: 1 });
}

export async function connect(options) {
  if (isMySQL) return mysql.createConnection({ uri: url, ...options });
  const client = new pg.Client({ connectionString: url, ...options });
  await client.connect();
  return client;
}

/** Returns the first value of a query's result, as text. */
export async function value(connection, query) {
  const result = await connection.query(query);
  return String(Object.values((result.rows ?? result[0])[0])[0]);
}

/** Runs `work` in a transaction, the way that applications do. */
export async function transaction(pool, work) {
  const connection = await (isMySQL ? pool.getConnection() : pool.connect());
  try {
    await connection.query("BEGIN");
    await work(connection);
    await connection.query("COMMIT");
  } catch (error) {
    await connection.query("ROLLBACK");
    throw error;
  } finally {
    connection.release();
  }
}
