import type { NatsConnection } from "@nats-io/nats-core";
import { silentLogger } from "@steppe/model";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { connectNats } from "../jetstream/nats-connection.ts";
import { describeBusContract } from "../testing/bus-contract.ts";
import { type NatsServer, startNats } from "../testing/nats-server.ts";
import { createNatsBus } from "./nats-bus.ts";

const logger = silentLogger;
const clock = createClock();
let server: NatsServer;
let regions = 0;

beforeAll(async () => {
  server = await startNats();
});

afterAll(async () => {
  await server[Symbol.asyncDispose]();
});

async function connected(): Promise<NatsConnection> {
  const connection = await connectNats({ servers: [server.url], name: "test", logger });
  onTestFinished(() => connection.close());
  return connection;
}

describeBusContract("NATS", async () => {
  const region = `region ${++regions}`;
  const [one, two] = [await connected(), await connected()];
  return {
    here: createNatsBus(one, region, { clock, logger }),
    there: createNatsBus(two, region, { clock, logger }),
    // Each round trip proves that the server has processed that connection's earlier messages.
    async settled() {
      await one.flush();
      await two.flush();
      await one.flush();
    },
  };
});

test("NATS bus: a request does not reach another region on the same NATS servers", async () => {
  const connection = await connected();
  const [eu, us] = [
    createNatsBus(connection, "eu", { clock, logger }),
    createNatsBus(connection, "us", { clock, logger }),
  ];
  us.serve("s", async (payload) => payload, new AbortController().signal);
  await expect(eu.request("s", new Uint8Array(1), DEADLINE_MS)).rejects.toThrow("no responders on s");
});

test("NATS bus: a request stays local while the caller serves the subject, and goes out afterwards", async () => {
  const [one, two] = [await connected(), await connected()];
  const [here, there] = [one, two].map((it) => createNatsBus(it, "home", { clock, logger }));
  const stop = new AbortController();
  const served = (by: string) => async () => new TextEncoder().encode(by);
  here?.serve("s", served("here"), stop.signal);
  there?.serve("s", served("there"), new AbortController().signal);
  await two.flush();
  const ask = async () => new TextDecoder().decode(await here?.request("s", new Uint8Array(1), DEADLINE_MS));
  for (let i = 0; i < 20; i++) expect(await ask()).toBe("here");
  stop.abort();
  await one.flush();
  expect(await ask()).toBe("there");
});

test("NATS bus: a request to a hung process fails as soon as the caller serves the subject itself", async () => {
  const [one, two] = [await connected(), await connected()];
  const [here, there] = [one, two].map((it) => createNatsBus(it, "moved", { clock, logger }));
  const ever = new AbortController().signal;
  there?.serve("s", () => new Promise(() => undefined), ever);
  await two.flush();
  const asked = here?.request("s", new Uint8Array(1), DEADLINE_MS);
  here?.serve("s", async (payload) => payload, ever);
  await expect(asked).rejects.toThrow("s has moved to this process");
});
