import { connect, type IncomingHttpHeaders } from "node:http2";
import { HTTP_STATUS, isErrorCode, SteppeError, silentLogger } from "@steppe/model";
import { JobGetRequest, JobsDefinition } from "@steppe/proto";
import { recordingLogger } from "@steppe/runtime/internal";
import { afterEach, describe, expect, it } from "vitest";
import { grpcMethods } from "./grpc-definition.ts";
import { decodeError, encodeError } from "./grpc-errors.ts";
import { Cleanup, call, caller, serve, services } from "./testing/world.ts";

const codes = Object.keys(HTTP_STATUS).filter(isErrorCode);
const cleanup = new Cleanup();
afterEach(() => cleanup.run());

function failureOver(error: unknown, logger = silentLogger): Promise<unknown> {
  return failureOf(() => Promise.reject(error), logger);
}

async function failureOf(get: () => Promise<object>, logger = silentLogger): Promise<unknown> {
  const server = await serve(cleanup, { region: services({ "jobs.get": get }) }, logger);
  const { forward } = caller(cleanup, [server.port]);
  return forward("eu")
    .jobs.get(JobGetRequest.create({ JobID: "web" }), call())
    .then(
      () => undefined,
      (failure: unknown) => failure,
    );
}

/** Sends an empty request as a plain gRPC call, and resolves with the raw trailers. */
function trailersOf(port: number, path: string): Promise<IncomingHttpHeaders> {
  const session = connect(`http://127.0.0.1:${port}`);
  cleanup.add(() => session.destroy());
  const stream = session.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  stream.end(Buffer.alloc(5));
  return new Promise((resolve, reject) => {
    stream.on("response", (headers) => headers["grpc-status"] !== undefined && resolve(headers));
    stream.on("trailers", resolve);
    stream.on("error", reject);
    stream.resume();
  });
}

describe("errors over gRPC", () => {
  it.each(codes)("code %s and its message survive encoding and decoding", (code) => {
    const error = new SteppeError(code, "job not found");

    expect(decodeError(encodeError(error, "Jobs.get", silentLogger))).toEqual(error);
  });

  it.each([
    "2 errors occurred:\n\t* Missing job name\n\t* größer als 100%\n\n",
    "日本 🦊 %41 %zz # & ; \r\n\0 ~",
    "half a pair: \ud83e!",
    "",
  ])("the message %j arrives intact over a connection", async (message) => {
    const failure = await failureOver(new SteppeError("invalid", message));

    expect(failure).toMatchObject({ code: "invalid", message: message.toWellFormed() });
  });

  it("a long message arrives intact on the shared stream, and is truncated to fit 8 KiB of trailers", async () => {
    const message = "ü".repeat(50_000);
    const get = () => Promise.reject(new SteppeError("invalid", message));
    const { port } = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const { forward } = caller(cleanup, [port]);
    const request = JobGetRequest.create({ JobID: "web" });
    await expect(forward("eu").jobs.get(request, call())).rejects.toMatchObject({ code: "invalid", message });

    const trailers = await trailersOf(port, grpcMethods(JobsDefinition).get.path);
    const sizes = Object.entries(trailers).map(([name, value]) => name.length + String(value).length + 32);
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(8 * 1024);
    expect(decodeURI(String(trailers["grpc-message"]))).toMatch(/^ü{1000,}\.\.\.$/);
  });

  it("an unexpected error is sent as a generic internal error, and logged in full", async () => {
    const logger = recordingLogger();
    const cause = new Error("disk /var/lib/secret is full");
    const failure = await failureOver(new Error("append failed", { cause }), logger);

    expect(failure).toMatchObject({ code: "internal", message: "internal error" });
    expect(logger.lines).toMatchObject([{ level: "error", fields: { err: { cause }, method: "/steppe.v1.Jobs/Get" } }]);
  });

  it("a response that cannot be encoded is sent as an internal error, and logged", async () => {
    const logger = recordingLogger();
    const failure = await failureOf(() => Promise.resolve({ Job: { ID: 5 } }), logger);

    expect(failure).toMatchObject({ code: "internal", message: "internal error" });
    expect(logger.lines).toHaveLength(1);
  });

  it("no-quorum in another region is reported as no-leader", async () => {
    expect(await failureOver(new SteppeError("no-quorum", "log takes no writes"))).toMatchObject({
      code: "no-leader",
      message: "No cluster leader",
    });
  });

  it("an unknown code from a newer server becomes internal, and keeps its message", () => {
    const error = decodeError({ status: 9, message: "quota exceeded", code: "quota" });

    expect(error).toMatchObject({ code: "internal", message: "quota exceeded" });
  });

  it.each([
    [14, { name: "TransportFailure", kind: "lost", reached: true }],
    [1, { name: "TransportFailure", kind: "lost", reached: true }],
    [4, { name: "TransportFailure", kind: "deadline" }],
    [8, { code: "too-large" }],
    [13, { name: "TransportFailure", kind: "lost", reached: true }],
    [12, { code: "internal" }],
    [2, { code: "internal" }],
  ])("gRPC status %i without a Steppe code is mapped by the status alone", (status, expected) => {
    expect(decodeError({ status, message: "x" })).toMatchObject(expected);
  });
});
