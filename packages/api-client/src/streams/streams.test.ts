import { expect, test } from "vitest";
import { Client, type EventOptions } from "../public.ts";
import { type Answer, breakOff, fakeAgent, refuse } from "../testing/fake-agent.ts";

const line = (Index: number, keys: string, Region?: string) => ({
  Index,
  Region,
  Events: [...keys].map((Key) => ({ Key, Index })),
});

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

test("events: streams that end without a line are Nomad's refusal", async () => {
  expect(await read("", {}, [], [])).toEqual(["", [null, null]]);
});

test("logs that break off fail, and do not seem complete", async () => {
  const { address } = await fakeAgent("us", breakOff);
  await expect(new Client({ address, env: {} }).logs("a", "task").next()).rejects.toMatchObject({
    code: "unavailable",
  });
});
