// The bearer credential, from a file that may be replaced while the client runs.

import { readFileSync, statSync } from "node:fs";
import { isIPv4 } from "node:net";
import { messageOf } from "./errors.js";
import type { CredentialFile } from "./messages.js";

const MAX_BYTES = 8 * 1024;

/** Has the last good content of the file. Its fields are private at run time, so that no logged object shows it. */
export class Credential {
  readonly #file: CredentialFile;
  readonly #warn: (message: string) => void;
  readonly #onChange: ((value: string) => void) | undefined;
  #value: string;
  #version = "";
  #isFailing = false;

  /** Without a `value` it reads the file, and throws if that can't be used. */
  constructor(file: CredentialFile, warn: (message: string) => void, onChange?: (value: string) => void) {
    this.#file = file;
    this.#warn = warn;
    this.#onChange = onChange;
    this.#value = file.value ?? "";
    try {
      if (!this.#value) this.#load();
    } catch (error) {
      throw new Error(`lockd: ${this.#explain(error)}`);
    }
  }

  /** Returns the credential, after reading the file if it has changed. */
  current(): string {
    try {
      this.#load();
      this.#isFailing = false;
    } catch (error) {
      // A rotation may be half done.
      if (!this.#isFailing) this.#warn(`keeping the previous credential, because ${this.#explain(error)}`);
      this.#isFailing = true;
    }
    return this.#value;
  }

  /** Reads the file even if it looks the same, which it does after a change within one tick of its clock. */
  differsFrom(refused: string | undefined): boolean {
    this.#version = "";
    return this.current() !== refused;
  }

  /** Returns what another thread needs to go on from here. */
  snapshot(): CredentialFile {
    return { ...this.#file, value: this.#value };
  }

  /** Takes a value that another thread has read. The file decides again as soon as it can be read. */
  adopt(value: string): void {
    this.#value = value;
    this.#version = "";
  }

  #load(): void {
    const info = statSync(this.#file.path);
    const version = `${info.dev} ${info.ino} ${info.size} ${info.mtimeMs} ${info.ctimeMs}`;
    if (version === this.#version) return;
    if (!info.isFile()) throw new Error("it is not a regular file"); // opening a pipe would block
    if (info.size > MAX_BYTES) throw new Error("it is larger than 8 KiB");
    const value = parse(readFileSync(this.#file.path, "utf8"));
    if (value !== this.#value) this.#onChange?.(value);
    this.#value = value;
    this.#version = version;
  }

  /** The path is not quoted, because it may be the credential itself, given by mistake. */
  #explain(error: unknown): string {
    const { code } = Object(error);
    const why = code === "ENOENT" ? "it does not exist" : (code ?? messageOf(error));
    return `the file that ${this.#file.setting} names can't be used: ${why}`;
  }
}

/** Tells whether the host is a literal loopback address, as a URL or the resolver writes it. */
export function isLoopback(host: string): boolean {
  return isIPv4(host) ? host.startsWith("127.") : host === "::1" || host === "[::1]";
}

function parse(content: string): string {
  const value = content.replace(/^\uFEFF?[\t-\r ]*|[\t-\r ]+$/g, "");
  if (!value) throw new Error("it is empty");
  if (!/^[!-~]+$/.test(value)) throw new Error("a credential must be one line of printable ASCII without spaces");
  return value;
}
