// Runs the README's observers, which `check` has saved beside this file, with the real libraries.
import assert from "node:assert/strict";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { register } from "prom-client";
import { locks as traced } from "./observer1.mjs";
import { locks as measured } from "./observer2.mjs";

const exporter = new InMemorySpanExporter();
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
provider.register();
const request = await provider.getTracer("app").startActiveSpan("request", (span) => traced().using("a", () => span));
await provider.forceFlush();
assert.deepEqual(
  exporter.getFinishedSpans().map((span) => [span.name, span.parentSpanContext]),
  ["lockd.wait", "lockd.hold"].map((name) => [name, request.spanContext()]),
);

await measured().using("app/video/17", () => {});
assert.match(await register.metrics(), /_count\{kind="hold",outcome="released",prefix="app\/video"\} 1/);
