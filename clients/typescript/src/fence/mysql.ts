import { acceptRollback, type Database, type Queryable } from "./database.js";

export interface MySQLConnection {
  /** Only a connection with callbacks has it. */
  promise?(): MySQLConnection;
  /** The connection with callbacks, beneath one with promises. */
  connection: Queryable;
  query(statement: unknown): Promise<unknown[]>;
  execute(options: object, values: string[]): Promise<[unknown[][]]>;
  on(event: "error", listener: () => void): void;
  destroy(): void;
}

// Flags of the server's status.
const IN_TRANSACTION = 1;
const AUTOCOMMIT = 2;

const ENGINE_WITHOUT_TRANSACTIONS = `SELECT engine
  FROM information_schema.tables JOIN information_schema.engines USING (engine)
  WHERE table_schema = DATABASE() AND table_name = ? AND transactions <> 'YES'`;

export function mysql(given: MySQLConnection): Database {
  const connection = given.promise?.() ?? given;
  return {
    parameters: ["?", "?"],
    createMark: "INSERT INTO fence (name, token) VALUES (?, 0) ON DUPLICATE KEY UPDATE token = token",
    rows: async (sql, ...values) =>
      (await connection.execute({ sql, rowsAsArray: true, nestTables: false }, values))[0],

    async inTransaction() {
      const [{ serverStatus }] = (await connection.query("DO 0")) as [{ serverStatus: number }];
      return (serverStatus & IN_TRANSACTION) !== 0 || (serverStatus & AUTOCOMMIT) === 0;
    },

    async checkEngine(table, resource) {
      const [engine] = await this.rows(ENGINE_WITHOUT_TRANSACTIONS, table);
      if (!engine) return;
      // Such an engine can't roll back, and the Go guard takes a row as proof of a good engine.
      if (table === "fence") await this.rows("DELETE FROM fence WHERE name = ? AND token = 0", resource);
      throw new Error(`lockd: ${engine} can't keep a mark locked: run ALTER TABLE ${table} ENGINE=InnoDB`);
    },

    close() {
      connection.on("error", () => {}); // a later statement without a callback would end the process
      connection.destroy();
      acceptRollback(connection.connection);
    },
  };
}
