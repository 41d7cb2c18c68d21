// A forwarded blocking query whose server fails. The connections are real; only the forwarder's clock is stepped.
import { type Call, SteppeError, silentLogger } from "@steppe/model";
import { JobGetRequest, JobGetResponse, type QueryOptions } from "@steppe/proto";
import { createStepClock } from "@steppe/runtime/internal";
import { afterEach, expect, test } from "vitest";
import { createDirectory } from "../members/directory.ts";
import { Cleanup, call, connect, deferred, member, random, serve, services } from "../testing/world.ts";
import { createForward } from "./forward-client.ts";

const cleanup = new Cleanup();
afterEach(() => cleanup.run());

type Get = (request: JobGetRequest, call: Call) => Promise<object>;
const refuse: Get = () => Promise.reject(new SteppeError("no-quorum", "No cluster leader"));
const answer: Get = async () => JobGetResponse.create({ Meta: { Index: 8 } });

/** Sends a query with a wait of one minute, which the first server of eu holds. `others` serve it after that. */
async function heldQuery(others: readonly Get[], options: Partial<QueryOptions> = {}) {
  const time = createStepClock();
  // A pause takes no real time.
  const clock = { ...time, monotonicMs: () => time.monotonicMs(), after: (ms: number) => time.advance(ms) };
  const directory = createDirectory({ self: member("us-1.us", "us"), failAfterMs: 3_600_000 });
  /** What `others` were asked, in milliseconds. */
  const asked: { wait: number; timeout: number }[] = [];
  const add = async (get: Get) => {
    const server = await serve(cleanup, { region: services({ "jobs.get": get }) });
    const name = `eu-${directory.members(0).length}.eu`;
    directory.merge([member(name, "eu", { GrpcPort: server.port, Heartbeat: 1 })], clock.monotonicMs());
    return server;
  };
  const [entered, ends] = [deferred(), deferred<object>()];
  const first = await add(() => {
    entered.resolve();
    return ends.promise;
  });
  for (const get of others) {
    await add((request, call) => {
      asked.push({ wait: (request.Query?.MaxQueryTime ?? 0) / 1e6, timeout: call.timeoutMs });
      return get(request, call);
    });
  }
  const parts = { self: { region: "us" }, directory, channels: connect(cleanup), clock, logger: silentLogger };
  const { jobs } = createForward({ ...parts, random: { ...random, fraction: () => 0 } })("eu");
  const request = JobGetRequest.create({ Query: { MinQueryIndex: 7, MaxQueryTime: 60e9, ...options } });
  const startedMs = clock.monotonicMs();
  const result = jobs.get(request, call()).then(
    () => "answered",
    ({ code }: SteppeError) => code,
  );
  await entered.promise;
  return {
    asked,
    add,
    /** Has the first server fail after `ms`. Resolves with the result, and the time of the whole query. */
    async fail(how: "dies" | "refuses", ms: number): Promise<[result: string, tookMs: number]> {
      await time.advance(ms);
      if (how === "dies") await first.close(0);
      else ends.reject(new SteppeError("no-quorum", "No cluster leader"));
      return [await result, clock.monotonicMs() - startedMs];
    },
  };
}

/** Refuses `count` times, as during an election, and then responds. */
function electing(count: number): Get {
  return (request, call) => (count-- > 0 ? refuse : answer)(request, call);
}

test("the next server gets the rest of the wait, and the whole timeout for catching up", async () => {
  const { asked, fail } = await heldQuery([answer]);

  expect(await fail("dies", 44_000)).toEqual(["answered", 44_000]);
  expect(asked).toEqual([{ wait: 16_000, timeout: 5_000 }]);
});

test.each(["dies", "refuses"] as const)("after its server %s, a query outlasts an election of 9 s", async (how) => {
  const { asked, fail } = await heldQuery([electing(36)]);

  expect(await fail(how, 20_000)).toEqual(["answered", 29_000]);
  expect(asked.at(-1)?.wait).toBe(31_000);
});

test("a query moves to a server that joined while the query was held", async () => {
  const { add, fail } = await heldQuery([]);
  await add(answer);

  expect(await fail("dies", 20_000)).toEqual(["answered", 20_250]);
});

test.each<[string, Get[], Partial<QueryOptions>, "dies" | "refuses", number, string, number]>([
  ["after 10 s if no leader is elected", [refuse], {}, "dies", 20_000, "no-leader", 29_750],
  ["at its deadline if no leader is elected by then", [refuse], {}, "dies", 60_000, "no-leader", 68_250],
  ["at once if no server is left", [], {}, "dies", 20_000, "no-path-to-region", 20_250],
  ["at once if all servers were cut off before it came", [refuse], {}, "refuses", 0, "no-leader", 0],
  [
    "at once if it is stale, and all servers refuse",
    [refuse],
    { AllowStale: true },
    "refuses",
    20_000,
    "no-leader",
    20_000,
  ],
])("a query fails %s", async (_, others, options, how, afterMs, code, tookMs) => {
  const { fail } = await heldQuery(others, options);

  expect(await fail(how, afterMs)).toEqual([code, tookMs]);
});
