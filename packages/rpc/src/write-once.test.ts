// A write whose connection breaks may have taken effect. It may go to another server only under the request ID that the
// first one may have seen; without one it must not be sent again at all.
import { createConnection } from "node:net";
import { SteppeError } from "@steppe/model";
import {
  ClientCallRequest,
  ClientInputRequest,
  JobRegisterRequest,
  JobRegisterResponse,
  RemovePeerRequest,
  SnapshotPiece,
  SnapshotPieceTaken,
} from "@steppe/proto";
import { afterEach, describe, expect, it } from "vitest";
import { decodeError, UNIMPLEMENTED } from "./grpc-errors.ts";
import type { RegionServices } from "./region-services.ts";
import { createServerClient } from "./server-client.ts";
import { Cleanup, call, caller, connect, listenTcp, serve, services } from "./testing/world.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

/** A server of region eu that accepts writes, and records their request IDs in `taken`. */
async function taking() {
  const taken: string[] = [];
  const register = ({ Write }: JobRegisterRequest) => {
    taken.push(Write?.RequestID ?? "");
    return Promise.resolve(JobRegisterResponse.create({ EvalID: "e1" }));
  };
  const { port } = await serve(cleanup, { region: services({ "jobs.register": register }) });
  return { port, taken };
}

/** A proxy that cuts each connection after `requestBytes` towards the server, or `answerBytes` from it. */
function cutting(port: number, requestBytes: number, answerBytes: number): Promise<number> {
  return listenTcp(cleanup, (near) => {
    const far = createConnection({ host: "127.0.0.1", port });
    far.on("error", () => {});
    const pass = (from: typeof near, to: typeof near, bytesMax: number) => {
      let left = bytesMax;
      from.on("data", (bytes: Buffer) => {
        to.write(bytes.subarray(0, left));
        left -= bytes.length;
        if (left > 0) return;
        // Close gracefully, so that the server still reads the bytes that were forwarded.
        far.end();
        near.destroy();
      });
    };
    pass(near, far, requestBytes);
    pass(far, near, answerBytes);
  });
}

const NEVER_CUT = Number.POSITIVE_INFINITY;
/** Byte offsets at which to cut, from the HTTP/2 handshake to well past the end of the request or response. */
const CUTS = Array.from({ length: 25 }, (_, index) => (index + 1) * 29);
const PLACES: [requestBytes: number, answerBytes: number][] = [
  ...CUTS.map((bytes): [number, number] => [bytes, NEVER_CUT]),
  ...CUTS.map((bytes): [number, number] => [NEVER_CUT, bytes]),
];

describe("a write whose connection to the first of two servers is cut at any byte", () => {
  it("is retried on the second server with the same request ID when forwarded by another region", async () => {
    const first = await taking();
    const second = await taking();
    let twice = 0;
    for (const [requestBytes, answerBytes] of PLACES) {
      const before = [first.taken.length, second.taken.length] as const;
      const { forward } = caller(cleanup, [await cutting(first.port, requestBytes, answerBytes), second.port]);
      const request = JobRegisterRequest.create({ Job: { ID: "web" } });
      expect(await forward("eu").jobs.register(request, call())).toMatchObject({ EvalID: "e1" });

      const ids = [...first.taken.slice(before[0]), ...second.taken.slice(before[1])];
      expect(ids[0]).toMatch(/^[0-9a-f-]{36}$/);
      expect(new Set(ids).size).toBe(1);
      if (ids.length > 1) twice += 1;
    }

    // The test is vacuous unless some write reached both servers because the first response was lost.
    expect(twice).toBeGreaterThan(0);
  });

  it("is applied at most once when a node agent sends it without a request ID", async () => {
    const first = await taking();
    const second = await taking();
    const outcomes = new Set<string>();
    for (const [requestBytes, answerBytes] of PLACES) {
      const before = first.taken.length + second.taken.length;
      const ports = [await cutting(first.port, requestBytes, answerBytes), second.port];
      const client = createServerClient(() => ports.map((port) => `127.0.0.1:${port}`), "eu", connect(cleanup));
      const outcome = await client.jobs.register(JobRegisterRequest.create({ Job: { ID: "web" } }), call()).then(
        () => "taken",
        (error: { code: string }) => error.code,
      );
      outcomes.add(outcome);

      const taken = first.taken.length + second.taken.length - before;
      if (outcome === "taken") expect(taken).toBe(1);
      else expect(taken).toBeLessThanOrEqual(1);
    }

    expect([...outcomes].sort()).toEqual(["outcome-unknown", "taken"]);
  });
});

it.each<[string, (ports: number[]) => RegionServices]>([
  ["for another region", (ports) => caller(cleanup, ports).forward("eu")],
  [
    "from a node agent",
    (ports) => createServerClient(() => ports.map((it) => `127.0.0.1:${it}`), "eu", connect(cleanup)),
  ],
])("exec input %s arrives at most once, wherever its connection is cut", async (_, servicesAt) => {
  const arrivals: string[] = [];
  const input = async ({ CallID }: ClientInputRequest) => {
    arrivals.push(CallID);
    return {};
  };
  const { port } = await serve(cleanup, { region: services({ "clientCalls.input": input }) });
  const outcomes = new Set<string>();
  for (const place of PLACES) {
    const { clientCalls } = servicesAt([await cutting(port, ...place), port]);
    const request = ClientInputRequest.create({ CallID: place.join() });
    const [{ status }] = await Promise.allSettled([clientCalls.input(request, call())]);
    outcomes.add(status);
  }

  expect(arrivals).toEqual([...new Set(arrivals)]);
  expect([...outcomes].sort()).toEqual(["fulfilled", "rejected"]);
});

describe.each<[string, (ports: number[]) => RegionServices]>([
  ["for another region", (ports) => caller(cleanup, ports).forward("eu")],
  [
    "from a node agent",
    (ports) => createServerClient(() => ports.map((it) => `127.0.0.1:${it}`), "eu", connect(cleanup)),
  ],
])("a signal %s whose connection is cut at any byte", (_, servicesAt) => {
  /** Resolves with the outcomes. `repeat` is how the servers respond to that method. */
  async function signalAtEachPlace(repeat: () => AsyncIterable<object>): Promise<string[]> {
    const opened: string[] = [];
    const open = async function* ({ CallID }: ClientCallRequest) {
      opened.push(CallID);
      yield* [];
    };
    const region = services({ "clientCalls.open": open, "clientCalls.repeat": repeat });
    const { port } = await serve(cleanup, { region });
    const outcomes = new Set<string>();
    for (const place of PLACES) {
      const { clientCalls } = servicesAt([await cutting(port, ...place), port]);
      const frames = clientCalls.open(
        ClientCallRequest.create({ CallID: place.join(), Method: "alloc.signal" }),
        call(),
      );
      const ended = frames[Symbol.asyncIterator]().next();
      outcomes.add(await ended.then(() => "answered", codeOf));
    }
    expect(opened).toEqual([...new Set(opened)]);
    return [...outcomes].sort();
  }

  it("is opened at most once, and answered by a repeat", async () => {
    expect(await signalAtEachPlace(async function* () {})).toEqual(["answered"]);
  });

  it("has an unknown outcome if the repeat fails with an internal error", async () => {
    const unimplemented = () => {
      throw decodeError({ status: UNIMPLEMENTED, message: "no such method" });
    };
    expect(await signalAtEachPlace(unimplemented)).toEqual(["answered", "outcome-unknown"]);
  });
});

it.each<[string, (eu: RegionServices, id: string) => Promise<unknown>]>([
  ["the removal of a peer", (eu, ID) => eu.operator.removePeer(RemovePeerRequest.create({ ID }), call())],
  [
    "the end of a restore",
    (eu, UploadID) => eu.serverCalls.restore(SnapshotPiece.create({ UploadID, End: true }), call()),
  ],
])("%s in another region has an unknown outcome if its response is lost", async (_, send) => {
  const done = new Set<string>();
  const once = async (id: string) => {
    if (done.has(id)) throw new SteppeError("refused", "not found");
    done.add(id);
  };
  const region = services({
    "operator.removePeer": ({ ID }: RemovePeerRequest) => once(ID).then(() => ({ Index: 1 })),
    "serverCalls.restore": ({ UploadID }: SnapshotPiece) => once(UploadID).then(() => SnapshotPieceTaken.create()),
  });
  const { port } = await serve(cleanup, { region });
  const outcomes = new Set<string>();
  for (const place of PLACES) {
    const eu = caller(cleanup, [await cutting(port, ...place), port]).forward("eu");
    outcomes.add(await send(eu, place.join()).then(() => "done", codeOf));
  }

  expect([...outcomes].sort()).toEqual(["done", "outcome-unknown"]);
});

function codeOf(error: SteppeError): string {
  return error.code;
}
