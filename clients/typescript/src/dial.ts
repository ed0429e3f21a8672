// The steps of making a connection. None has a time limit: each ends when the signal aborts.

import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import { parseResponse, type Response } from "./worker/response.js";

/** How long one address of a name is dialled alone (RFC 8305). */
const NEXT_TARGET_MS = 250;
const MAX_STATUS_BYTES = 1024 * 1024;

/** Waits for a promise that never rejects, or for `ms` if that is given. */
export function join(done: Promise<void>, signal: AbortSignal, ms?: number): Promise<void> {
  return step(signal, (resolve) => {
    const timer = ms === undefined ? undefined : setTimeout(resolve, Math.max(ms, 0));
    void done.then(resolve);
    return () => clearTimeout(timer);
  });
}

export interface Dialler {
  open(address: string): Socket;
  /** The event with which a socket is ready. */
  event: "connect" | "secureConnect";
  demote(address: string): void;
  /** Ends the race if it resolves with true, which means that the name has got other addresses. */
  moved?: Promise<boolean>;
}

export interface Link {
  socket: Socket;
  address: string;
}

/**
 * Dials the addresses one after the other, and keeps the first to connect. Node's own `autoSelectFamily` gives up on
 * the earlier ones, so it never reaches a member that is more than 250 ms away if the last address does not work.
 */
export function race(addresses: string[], dialler: Dialler, signal: AbortSignal): Promise<Link> {
  const { open, event, demote, moved } = dialler;
  return step(signal, (resolve, reject) => {
    const [left, dials, errors] = [[...addresses], new Set<Socket>(), [] as unknown[]];
    let timer: NodeJS.Timeout | undefined;
    const next = () => {
      clearTimeout(timer);
      const address = left.shift();
      if (address === undefined) return dials.size === 0 && reject(new AggregateError(errors));
      const moveOn = () => {
        demote(address);
        next();
      };
      const fail = (error: unknown) => {
        errors.push(error);
        moveOn();
      };
      try {
        const socket = open(address);
        dials.add(socket);
        socket.on("error", (error) => dials.delete(socket) && fail(error));
        socket.once(event, () => dials.delete(socket) && resolve({ socket, address }));
        if (left.length > 0) timer = setTimeout(moveOn, NEXT_TARGET_MS);
      } catch (error) {
        fail(error);
      }
    };
    void moved?.then((hasMoved) => hasMoved && reject(new Error("the name has got other addresses")));
    next();
    return () => {
      clearTimeout(timer);
      for (const socket of dials) socket.destroy();
      dials.clear();
    };
  });
}

/** Makes one request, and leaves the socket to the caller. */
export function ask(socket: Socket, request: string, signal: AbortSignal): Promise<Response> {
  return step(signal, (resolve, reject) => {
    let received = Buffer.alloc(0);
    const onData = (chunk: Buffer) => {
      try {
        received = Buffer.concat([received, chunk]);
        if (received.length > MAX_STATUS_BYTES) throw new Error("the response has more than 1 MiB");
        const response = parseResponse(received, false);
        if (response) resolve(response);
      } catch (error) {
        reject(error);
      }
    };
    const onClose = () => reject(new Error("the connection was closed before the answer"));
    socket.on("data", onData).on("close", onClose).write(request);
    return () => socket.off("data", onData).off("close", onClose);
  });
}

/** Is a promise that the signal rejects. `start` returns what cleans up after any outcome. */
function step<T>(
  signal: AbortSignal,
  start: (resolve: (value: T) => void, reject: (error: unknown) => void) => () => void,
): Promise<T> {
  let cleanUp = () => {};
  let abort = () => {};
  return new Promise<T>((resolve, reject) => {
    signal.throwIfAborted();
    abort = () => reject(signal.reason);
    signal.addEventListener("abort", abort);
    cleanUp = start(resolve, reject);
  }).finally(() => {
    signal.removeEventListener("abort", abort);
    cleanUp();
  });
}
