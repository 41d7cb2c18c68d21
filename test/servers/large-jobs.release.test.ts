// A job of several megabytes spans log records. Catches: chunks that a reader, a restart or a snapshot loses.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

const TEXT = Buffer.alloc(4_500_000, "a line of a configuration file\n").toString();

test.each([
  ["JetStream", 1],
  ["embedded log", 0],
] as const)("a job of 4.5 MB runs, and is intact on every server, also after a kill (%s)", async (_, natsNodes) => {
  await using cluster = await Cluster.start({ regions: ["us"], natsNodes });
  const region = cluster.region("us");
  const first = region.servers[0]?.http ?? "";
  const job = { ...mockTaskJob("large"), Meta: { text: TEXT } };
  const writes = Array.from({ length: 20 }, (_, n) =>
    call("PUT", `${first}/v1/job/small-${n}`, { Job: mockTaskJob(`small-${n}`, { count: 0 }) }),
  );
  const { status, text } = await call("PUT", `${first}/v1/job/large`, { Job: job });
  expect(status, text).toBe(200);
  await Promise.all(writes);
  for (const { http } of region.servers) {
    const { body } = await call<Json>("GET", `${http}/v1/job/large`);
    expect(body.Meta.text === TEXT).toBe(true);
  }

  const running = (list: Json[]) => list.length === 1 && list[0].ClientStatus === "running";
  await watchUntil<Json[]>(`${first}/v1/job/large/allocations`, running);

  const killed = region.servers[0];
  if (killed === undefined) throw new Error("no server");
  await killed.kill();
  await killed.start();
  await eventually("it serves again", async () => {
    const { status, text, body } = await call<Json>("GET", `${killed.http}/v1/job/large?consistent`);
    if (status !== 200) throw new Error(text);
    expect(body.Meta.text === TEXT).toBe(true);
  });
});
