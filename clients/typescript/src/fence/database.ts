/** What the guard needs of a connection, whatever its driver. */
export interface Database {
  /** What stands for the first and the second value in a statement. */
  readonly parameters: [string, string];
  /** The statement that inserts a mark of 0 into the table `fence`, unless there is one. */
  readonly createMark: string;
  rows(statement: string, ...values: string[]): Promise<unknown[][]>;
  inTransaction(): Promise<boolean>;
  /** Throws if the table can't keep a row locked. It may begin the snapshot, so lock the mark first. */
  checkEngine?(table: string, resource: string): Promise<void>;
  /** Ends the connection, and so its transaction. After a mere ROLLBACK, later statements would autocommit. */
  close(): void;
}

export interface Queryable {
  query(statement: unknown, ...rest: unknown[]): unknown;
}

/** Lets a rollback of a closed connection succeed. In the caller's `catch`, its error would replace the guard's. */
export function acceptRollback(closed: Queryable): void {
  const query = closed.query.bind(closed);
  closed.query = (statement, ...rest) => {
    const { sql, text } = Object(statement);
    if (!/^\s*rollback\b/i.test(sql ?? text ?? statement)) return query(statement, ...rest);
    const [callback, result] = [rest.at(-1), { rows: [] }];
    return typeof callback === "function" ? process.nextTick(callback, null, result) : Promise.resolve(result);
  };
}
