import { expect, test } from "vitest";
import { Client } from "../client.ts";
import { fakeAgent } from "../testing/fake-agent.ts";
import { watchRegion } from "./watch-region.ts";

const STATE = ["/evaluations", "/allocations", ""];

test.each([
  ["its deployment", "running", true, [...STATE, "/deployments?index=7&wait=50ms"]],
  ["its allocations", "successful", true, [...STATE, "/allocations?index=9&wait=50ms", "/deployments"]],
  ["its deployments, and reads nothing else", "successful", false, ["/deployments?index=7&wait=50ms"]],
])("between two looks, a deploy waits for %s", async (_, Status, readsState, expected) => {
  const deployments = [
    { CreateIndex: 1, Status: "cancelled" },
    { CreateIndex: 2, Status },
  ];
  const agent = await fakeAgent("eu", (response, { url = "" }) => {
    const [index, body] = url.includes("/deployments") ? [7, deployments] : [9, []];
    response.setHeader("X-Nomad-Index", index).end(JSON.stringify(body));
  });
  const looks = watchRegion(new Client({ address: agent.address, env: {} }), "web", 50);

  const first = (await looks.next()).value;
  if (readsState) await first.readState();
  await looks.next();

  expect(first.deployments).toEqual(deployments.toReversed());
  expect(agent.requests.map(({ url }) => url?.replace("/v1/job/web", ""))).toEqual(["/deployments", ...expected]);
});
