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
  /** Undoes the transaction and whatever the caller adds to it. A ROLLBACK would let later statements autocommit. */
  preventCommit(): Promise<void>;
}
