// `steppe job status` on an agent with many jobs that cannot be placed.
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { Client } from "@steppe/api-client";
import { until } from "@steppe/runtime/internal";
import { expect, onTestFinished } from "vitest";
import { shellJob } from "../client/shell-job.ts";
import { runSteppe, startAgent } from "../support/steppe.ts";

/** Every job has its reason, from the same few requests however many jobs there are. */
export async function expectEveryReason(count: number): Promise<void> {
  const agent = await startAgent("-dev");
  onTestFinished(async () => void (await agent.process.kill()));
  const client = new Client({ address: agent.http, env: {} });
  for (let n = 0; n < count; n++) await client.jobs.register({ Job: shellJob(`job-${n}`, "true", {}, 9_000_000) });
  const blocked = () => client.evaluations.list({ query: { status: "blocked" } });
  await until("all jobs wait", async () => (await blocked()).length === count);

  const asked: string[] = [];
  let connections = 0;
  const proxy = createServer((incoming, response) => {
    const { method, headers, url = "" } = incoming;
    asked.push(url.replace(/\?.*/, ""));
    const outgoing = request(agent.http + url, { method, headers, agent: false }, (answer) => {
      const { connection: _, ...kept } = answer.headers;
      answer.pipe(response.writeHead(answer.statusCode ?? 502, kept));
    });
    incoming.pipe(outgoing);
  }).on("connection", () => connections++);
  onTestFinished(() => void proxy.close());
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const address = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const { code, output } = await runSteppe(["job", "status", "-address", address]);

  expect([code, output.match(/ 0\/1 running \(cannot be placed\)$/gm)?.length], output).toEqual([0, count]);
  expect(asked.length, asked.join()).toBeLessThanOrEqual(8);
  expect(connections).toBeLessThanOrEqual(6);
}
