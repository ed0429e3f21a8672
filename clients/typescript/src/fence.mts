export type { Column, Connection, MarkOptions } from "./fence.js";
export { raiseMark, Stale } from "./fence.js";
