// Reads the lines of an endless HTTP/1.1 response. It reads only on demand, so nothing accumulates for a slow caller.

import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import { type Endpoint, toReply } from "./http.js";
import type { HttpRequest, Reply } from "./worker/protocol.js";
import { isChunked, parseChunkSize, parseHead, parseResponse } from "./worker/response.js";

/** A member that hears a leader sends a progress mark after 3 s. */
const MAX_SILENCE_MS = 10_000;
/** Of a line, of a head, and of a response that is an error. */
const MAX_BYTES = 1024 * 1024;
const CRLF = "\r\n";

/** Its methods reject if the connection fails, ends, or stays silent. */
export class Stream {
  readonly #socket: Socket;
  readonly #source: AsyncIterator<Buffer>;
  readonly #credential: string | undefined;
  #buffer: Buffer = Buffer.alloc(0);
  #isChunked = false;
  #silence: NodeJS.Timeout | undefined;

  constructor(endpoint: Endpoint, request: HttpRequest, credential: string | undefined) {
    this.#credential = credential;
    this.#socket = endpoint.connect();
    this.#socket.on("error", () => {}); // the next read reports it
    this.#socket.unref(); // the timer keeps the process alive, and only while a caller waits
    this.#socket.write(endpoint.encode(request, credential));
    this.#source = this.#socket[Symbol.asyncIterator]();
  }

  /** Resolves with the whole reply if its status is not 200, and otherwise leaves the body to `lines`. */
  async open(): Promise<Reply | undefined> {
    let head = parseHead(this.#buffer);
    for (; !head; head = parseHead(this.#buffer)) await this.#fill();
    if (head.status !== 200) return this.#readReply();
    this.#isChunked = isChunked(head.text);
    this.#take(head.end);
    return undefined;
  }

  async *lines(): AsyncGenerator<string> {
    let rest: Buffer = Buffer.alloc(0);
    for await (const piece of this.#pieces()) {
      rest = Buffer.concat([rest, piece]);
      for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
        yield rest.toString("utf8", 0, end);
        rest = rest.subarray(end + 1);
      }
      if (rest.length > MAX_BYTES) throw new Error("the stream has a line of more than 1 MiB");
    }
  }

  /** Ends the silence. The next one begins with the next read, so the caller's own work does not count. */
  heard(): void {
    clearTimeout(this.#silence);
    this.#silence = undefined;
  }

  close(): void {
    this.heard();
    this.#socket.destroy();
  }

  async #readReply(): Promise<Reply> {
    for (let isClosed = false; ; isClosed = !(await this.#receive())) {
      const response = parseResponse(this.#buffer, isClosed);
      if (response) return toReply(response, this.#credential);
      if (isClosed) throw new Error("the connection was closed before the answer");
    }
  }

  async *#pieces(): AsyncGenerator<Buffer> {
    for (;;) {
      // Each chunk ends with an empty line.
      let left = this.#isChunked ? parseChunkSize((await this.#readLine()) || (await this.#readLine())) : Infinity;
      if (left === 0) throw new Error("the server ended the stream");
      while (left > 0) {
        if (this.#buffer.length === 0) await this.#fill();
        const piece = this.#take(Math.min(left, this.#buffer.length));
        left -= piece.length;
        yield piece;
      }
    }
  }

  async #readLine(): Promise<string> {
    while (!this.#buffer.includes(CRLF)) await this.#fill();
    const length = this.#buffer.indexOf(CRLF);
    return this.#take(length + CRLF.length).toString("latin1", 0, length);
  }

  #take(length: number): Buffer {
    const taken = this.#buffer.subarray(0, length);
    this.#buffer = this.#buffer.subarray(length);
    return taken;
  }

  async #fill(): Promise<void> {
    if (!(await this.#receive())) throw new Error("the server closed the connection");
  }

  /** Adds to the buffer, and resolves with false at the end of the connection. */
  async #receive(): Promise<boolean> {
    if (this.#buffer.length > MAX_BYTES) throw new Error("the response has more than 1 MiB");
    const timeOut = () => this.#socket.destroy(new Error(`no event within ${MAX_SILENCE_MS} ms`));
    this.#silence ??= setTimeout(timeOut, MAX_SILENCE_MS);
    const { done, value } = await this.#source.next();
    if (!done) this.#buffer = Buffer.concat([this.#buffer, value]);
    return !done;
  }
}
