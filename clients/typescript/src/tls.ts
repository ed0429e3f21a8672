import { readFileSync } from "node:fs";
import type { Pem, Settings } from "./messages.js";

/** Returns the present contents of the CAs, the certificate and the key. */
export function loadTls({ ca, cert, key }: Settings["tls"]): { ca?: string; cert?: string; key?: string } {
  return { ca: ca && load(ca), cert: cert && load(cert), key: key && load(key) };
}

function load(pem: Pem): string {
  return "text" in pem ? pem.text : readFileSync(pem.path, "utf8");
}

export function areSameCAs(a: string[], b: string[]): boolean {
  return a === b || (a.length === b.length && a.every((certificate, index) => certificate === b[index]));
}
