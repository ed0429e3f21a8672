export type Code = "busy" | "lost" | "refused" | "unavailable";

/** A lock was not granted or was lost, or a query failed. Decide by `code`; the message is for people. */
export class LockError extends Error {
  constructor(
    readonly code: Code,
    detail: string,
  ) {
    super(`lockd: ${code}: ${detail}`);
  }
}

/** Returns the message of anything that was thrown. */
export function messageOf(thrown: unknown): string {
  const { message, code } = Object(thrown);
  return String(message || code || thrown);
}
