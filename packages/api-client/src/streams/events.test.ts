import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { Client, type EventOptions } from "../public.ts";
import { type Answer, fakeAgent, refuse } from "../testing/fake-agent.ts";

const line = (Index: number, keys: string, Region?: string) => ({
  Index,
  Region,
  Events: [...keys].map((Key) => ({ Key, Index })),
});

const failureAt = ({ address }: { readonly address: string }) =>
  new Client({ address, env: {}, retryForMs: 0 })
    .events()
    .next()
    .catch((error) => error);

/** Reads one stream of each list of lines. Resolves with the events' keys, and the `index` of each request. */
async function read(region: string, options: EventOptions, ...streams: object[][]) {
  const answers = streams.map(
    (lines): Answer =>
      (response) =>
        response.end(lines.map((it) => `${JSON.stringify(it)}\n`).join("")),
  );
  const { address, requests } = await fakeAgent(region, ...answers, refuse(403, "token expired"));
  let keys = "";
  const reading = async () => {
    for await (const { Key } of new Client({ address, env: {} }).events(options)) keys += Key;
  };
  await expect(reading()).rejects.toMatchObject({ code: "permission-denied" });
  return [keys, requests.map(({ url }) => new URL(`${address}${url}`).searchParams.get("index"))];
}

test("events: several lines can have one index, as in Nomad, and a stream can break between them", async () => {
  const first = [line(4, "x"), line(5, "a"), line(6, "bc"), line(6, "d")];
  const second = [line(6, "bc"), line(6, "d"), line(6, "e"), {}, line(7, "f")];
  expect(await read("", { index: 5 }, first, second)).toEqual(["abcdef", ["5", "6", "7"]]);
});

test("events: each region resumes at its own index, which a heartbeat moves on", async () => {
  const missing: string[] = [];
  const options = { region: "*", index: "now", onMissing: (it: string) => missing.push(it) } as const;
  const lines = [{ Region: "us", ResumeIndex: 3 }, line(9, "a", "eu"), line(3, "b", "us")];
  const rest = [
    { Region: "us", ResumeIndex: 6 },
    { Region: "ap", Missing: "unreachable" },
  ];
  expect(await read("us", options, [...lines, ...rest])).toEqual(["ab", ["now", "us:6,eu:10"]]);
  expect(missing).toEqual(["ap"]);
});

test("events: streams that end without a line are Nomad's refusal, unless another call finds an error", async () => {
  const empty = await fakeAgent("", (response, { url }) => response.end(url?.includes("leader") ? '"a:1"' : ""));
  const lost = await fakeAgent("", (response) => response.end(), refuse(500, "No path to region"));
  expect([await failureAt(empty), await failureAt(lost)]).toMatchObject([
    { code: "permission-denied" },
    { code: "no-path-to-region" },
  ]);
});

test.concurrent.for([
  ["a login page", "us", "<html>Log in</html>", "not JSON: <html>Log in"],
  ["a login page in JSON", "", '{"login":true}', "keeps ending"],
  ["an error", "us", '{}\n{"Error":"too little memory"}\n', "too little memory"],
])("events: reject if each connection gives %s", async ([, region = "", body, message = ""], { onTestFinished }) => {
  const server = createServer((_, response) => response.setHeader("Steppe-Region", region).end(body)).listen(
    0,
    "127.0.0.1",
  );
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect((await failureAt({ address })).message).toContain(message);
});

test("events: an error that another connection does not repeat loses nothing", async () => {
  const first = [line(4, "a"), { Error: "this server is restarting" }];
  expect(await read("us", {}, first, [line(5, "b")])).toEqual(["ab", [null, "5", "6"]]);
});
