import { expect, test } from "vitest";
import { otlpTarget } from "./otlp-target.ts";

const ENDPOINT = { OTEL_EXPORTER_OTLP_ENDPOINT: "http://user:secret@collector:4318/secret" };

test.each([
  {},
  { OTEL_SERVICE_NAME: "steppe", OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: "http://collector:4318" },
  { OTEL_EXPORTER_OTLP_ENDPOINT: " " },
  { ...ENDPOINT, OTEL_SDK_DISABLED: "True" },
  { ...ENDPOINT, OTEL_TRACES_EXPORTER: "none" },
  { ...ENDPOINT, OTEL_TRACES_EXPORTER: "console" },
])("spans are not exported with %j", (env) => {
  expect(otlpTarget(env)).toBeUndefined();
});

test.each([
  [{}, "http/protobuf", "collector:4318"],
  [{ OTEL_SDK_DISABLED: "false", OTEL_TRACES_EXPORTER: "console, otlp" }, "http/protobuf", "collector:4318"],
  [{ OTEL_EXPORTER_OTLP_HEADERS: "Authorization=Basic%20YQ==, x-team = a b," }, "http/protobuf", "collector:4318"],
  [
    { OTEL_EXPORTER_OTLP_PROTOCOL: "grpc", OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: "http/json" },
    "http/json",
    "collector:4318",
  ],
  [{ OTEL_EXPORTER_OTLP_PROTOCOL: "grpc", OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "other:4317" }, "grpc", "other:4317"],
])("an endpoint and %j export over %s to %s", (env, protocol, collector) => {
  expect(otlpTarget({ ...ENDPOINT, ...env })).toEqual({ protocol, collector });
});

test.each([
  ["OTEL_EXPORTER_OTLP_PROTOCOL", "http"],
  ["OTEL_EXPORTER_OTLP_ENDPOINT", "secret:4318"],
  ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://secret:port"],
  ["OTEL_EXPORTER_OTLP_HEADERS", "Authorization: Basic secret=="],
  ["OTEL_EXPORTER_OTLP_TRACES_HEADERS", "a=secret%0A"],
  ["OTEL_EXPORTER_OTLP_HEADERS", "a=secret%"],
])("the error for %s=%s names the variable, and no secret", (name, value) => {
  expect(() => otlpTarget({ ...ENDPOINT, [name]: value })).toThrow(new RegExp(`^${name} must (?!.*secret)`));
});

test("an exporter that is asked for by name has the standard's default endpoint", () => {
  const env = { OTEL_TRACES_EXPORTER: "otlp" };
  expect(otlpTarget(env)?.collector).toBe("localhost:4318");
  expect(otlpTarget({ ...env, OTEL_EXPORTER_OTLP_PROTOCOL: "grpc" })?.collector).toBe("localhost:4317");
});
