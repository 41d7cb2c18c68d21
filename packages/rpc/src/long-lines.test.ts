// On high-latency links, the flow-control window decides how long a large message takes. With HTTP/2's default of 64
// KiB, 2.6 MB would take 40 round trips, or 4 s.
import { Job, JobGetRequest, JobGetResponse, JobRegisterResponse, JobsDefinition } from "@steppe/proto";
import { afterEach, describe, expect, it } from "vitest";
import { grpcMethods } from "./grpc-definition.ts";
import { Cleanup, call, connect, longLine, serve, services } from "./testing/world.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

const { get: GET, register: REGISTER } = grpcMethods(JobsDefinition);
/** The one-way delay. */
const DELAY_MS = 50;

/** A server behind a high-latency link. It returns a job whose name has as many characters as the number in `JobID`. */
async function farServer() {
  const asked = new Map<string, () => void>();
  const get = async ({ JobID }: JobGetRequest) => {
    asked.get(JobID)?.();
    return JobGetResponse.create({ Job: { ID: JobID, Name: "x".repeat(Number(JobID)) } });
  };
  const registered = Promise.withResolvers<number | undefined>();
  const register = async (request: { Job?: Job }) => {
    registered.resolve(request.Job?.Name?.length);
    return JobRegisterResponse.create();
  };
  const { port } = await serve(cleanup, { region: services({ "jobs.get": get, "jobs.register": register }) });
  const line = await longLine(cleanup, port, DELAY_MS);
  const channel = connect(cleanup).to(`127.0.0.1:${line.port}`, undefined);
  return {
    /** Resolves when the server receives the request for the job of this size. */
    begun: (bytes: number) => new Promise<void>((resolve) => void asked.set(String(bytes), resolve)),
    /** Gets a job, and resolves with the length of its name. */
    get: async (bytes: number) =>
      (await channel.unary(GET, JobGetRequest.create({ JobID: String(bytes) }), call())).Job?.Name?.length,
    register: (bytes: number) => {
      const blank = REGISTER.decodeRequest(new Uint8Array(0));
      return channel.unary(REGISTER, { ...blank, Job: Job.create({ Name: "x".repeat(bytes) }) }, call());
    },
    /** Resolves with the length of the job name that the server received. */
    registered: registered.promise,
    mute: line.mute,
  };
}

describe("with a round trip of 100 ms", () => {
  it("a response of 2.6 MB arrives without any acknowledgement from the client", async () => {
    const far = await farServer();
    await far.get(1);
    void far.begun(2_600_000).then(() => far.mute("near"));

    expect(await far.get(2_600_000)).toBe(2_600_000);
  });

  it("a request of 2.6 MB arrives without any acknowledgement from the server", async () => {
    const far = await farServer();
    await far.get(1);
    far.mute("far");

    expect(await Promise.race([far.registered, far.register(2_600_000)])).toBe(2_600_000);
  });

  it("a small response does not wait behind a response of 12 MB", async () => {
    const far = await farServer();
    await far.get(1);
    const order: (number | undefined)[] = [];
    const begun = far.begun(12_000_000);
    const long = far.get(12_000_000).then((length) => order.push(length));
    await begun;
    order.push(await far.get(2));
    await long;

    expect(order).toEqual([2, 12_000_000]);
  });
});
