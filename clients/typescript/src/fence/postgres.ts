import { acceptRollback, type Database } from "./database.js";

export interface PostgresClient {
  query(query: string | object): Promise<{ rows: unknown[][] }>;
  end(): Promise<void>;
}

const NO_ACTIVE_TRANSACTION = "25P01";

export function postgres(client: PostgresClient): Database {
  return {
    parameters: ["$1", "$2"],
    createMark: "INSERT INTO fence (name, token) VALUES ($1, 0) ON CONFLICT DO NOTHING",
    rows: async (text, ...values) => (await client.query({ text, values, rowMode: "array" })).rows,

    async inTransaction() {
      try {
        await client.query("SAVEPOINT lockd_fence; RELEASE lockd_fence");
        return true;
      } catch (error) {
        if (Object(error).code === NO_ACTIVE_TRANSACTION) return false;
        throw error;
      }
    },

    // A failed statement is not enough: a savepoint would revive the transaction, and its COMMIT would report no error.
    close() {
      client.end().catch(() => {}); // it refuses further statements at once
      acceptRollback(client);
    },
  };
}
