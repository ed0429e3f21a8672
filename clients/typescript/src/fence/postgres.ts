import type { Database } from "./database.js";

export interface PostgresClient {
  query(query: string | object): Promise<{ rows: unknown[][] }>;
  end(): Promise<void>;
}

const NO_ACTIVE_TRANSACTION = "25P01";

// A failed statement is not enough: a savepoint would revive the transaction, and its COMMIT would report no error.
// So another transaction takes its place. The query of a cursor WITH HOLD runs at the COMMIT, and this one fails.
const REPLACE_TRANSACTION = `ROLLBACK; BEGIN; DECLARE lockd_fence CURSOR WITH HOLD FOR
  SELECT current_setting(reason) FROM unnest(ARRAY['lockd: no commit after raiseMark has failed']) AS reason`;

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

    async preventCommit() {
      await client.query(REPLACE_TRANSACTION).catch(() => client.end());
    },
  };
}
