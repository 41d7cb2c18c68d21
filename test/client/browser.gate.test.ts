// The built `steppe/client`, loaded without a bundler by a page of another origin.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, dirname, join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { freePort } from "@steppe/log/internal";
import { expect, onTestFinished, test } from "vitest";
import { launchChromium, openTab } from "../support/chromium.ts";

const dist = dirname((await steppeCommand()).at(-1) as string);

async function servePage(): Promise<{ origin: string; loaded: Map<string, string> }> {
  const loaded = new Map<string, string>();
  const server = createServer(({ url = "" }, response) => {
    if (!url.endsWith(".js")) return void response.setHeader("content-type", "text/html").end("<!doctype html>");
    loaded.set(url, readFileSync(join(dist, basename(url)), "utf8"));
    response.setHeader("content-type", "text/javascript").end(loaded.get(url));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, loaded };
}

/** Runs in the page. Text, because vitest would rewrite the import. */
const PROGRAM = `async (address) => {
  const { ApiError, Client, stringify } = await import("/client.js");
  const client = new Client({ address });
  const Config = { command: "/bin/sh", args: ["-c", "echo grüße; exec sleep 600"] };
  const Tasks = [{ Name: "greet", Driver: "raw_exec", Config }];
  const job = { ID: "web", TaskGroups: [{ Name: "web", Update: { MinHealthyTime: 1e8 }, Tasks }] };
  const { outcome } = await client.deploy(job);
  const first = async (values) => { for await (const value of values) return value; };
  const [allocation] = await first(client.jobs.allocations.watch("web"));
  const raw = await (await fetch(address[1] + "/v1/allocation/" + allocation.ID)).text();
  const refusal = await client.jobs.register({ Job: { ID: "empty" } }).catch((error) => error);
  return {
    outcome,
    line: await first(client.logs(allocation.ID, "greet", { follow: true })),
    event: (await first(client.events({ topics: ["Job:web"] }))).Payload.Job.ID,
    isTimeExact: raw.includes('"CreateTime":' + stringify(allocation.CreateTime) + ","),
    refusal: refusal instanceof ApiError && [refusal.status, refusal.code],
  };
}`;

test("a page deploys a job past a dead address, and follows it", async () => {
  const { origin, loaded } = await servePage();
  await using cluster = await Cluster.start({
    regions: ["us"],
    natsNodes: 0,
    config: () => ({ cors: { allowed_origins: [origin] } }),
  });
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const page = await openTab(browser);
  await page.goto(origin);
  const addresses = [`http://127.0.0.1:${await freePort()}`, cluster.region("us").http];

  const result = await page.evaluate(`(${PROGRAM})(${JSON.stringify(addresses)})`);

  expect(result).toEqual({
    outcome: "successful",
    line: "grüße",
    event: "web",
    isTimeExact: true,
    refusal: [500, "refused"],
  });
  // Any of the server's dependencies would not fit.
  expect([...loaded.values()].join("").length).toBeLessThan(100_000);
});
