// This file is only compiled: the types of the drivers fit those of the guard.
import { raiseMark } from "lockd/fence";
import type callbacks from "mysql2";
import type mysql from "mysql2/promise";
import type pg from "pg";

declare const connection: pg.Client | pg.PoolClient | mysql.Connection | mysql.PoolConnection | callbacks.Connection;

await raiseMark(connection, "report", 34n);
// @ts-expect-error: a number can't hold every token
await raiseMark(connection, "report", 34);
