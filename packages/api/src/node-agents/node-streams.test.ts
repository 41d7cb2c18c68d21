import { setImmediate as nextTurn } from "node:timers/promises";
import { Job, type NodeAllocations, TaskGroup } from "@steppe/proto";
import type { AllocationView, StateView } from "@steppe/state";
import { expect, test } from "vitest";
import { NodeStream } from "./node-streams.ts";

/** A stream that has sent its first message. `place` adds an allocation of a job with `groups` groups. */
async function world(groups: number) {
  const view = { index: 7, indexes: { replacedAt: 0 } };
  const stream = new NodeStream(view as StateView);
  const messages = stream.messages([], new AbortController().signal);
  await messages.next();
  const job = Job.create({ TaskGroups: Array.from({ length: groups }, () => TaskGroup.create()) });
  const place = () => {
    stream.change({ ID: "a", Job: job } as AllocationView);
    return messages.next().then(({ value }) => value);
  };
  return { view, job, place };
}

const turn = () => nextTurn("turn");

test("a job with few groups is sent in the same turn of the event loop", async () => {
  const { job, place } = await world(2);
  expect(await Promise.race([turn(), place()])).toMatchObject({ Jobs: [job] });
});

test("a job with many groups is sent after yielding, with the index of the entry that placed it", async () => {
  const { view, place } = await world(300);
  const first = place();
  expect(await Promise.race([turn(), first])).toBe("turn");
  view.index += 1;
  expect(await first).toMatchObject({ Index: 7, Allocations: [{ ID: "a" }] });
  expect(await Promise.race([turn(), place()])).toMatchObject({ Index: 8, Jobs: [] });
});

test("after many jobs, a full message lets the agent forget them, and a job is sent again when it is needed", async () => {
  const stream = new NodeStream({ index: 7, indexes: { replacedAt: 0 } } as StateView);
  const messages = stream.messages([], new AbortController().signal);
  await messages.next();
  const allocations = Array.from({ length: 300 }, (_, n) => ({ ID: `${n}`, Job: Job.create() }) as AllocationView);
  for (const allocation of allocations) stream.change(allocation);
  expect((await messages.next()).value.Jobs).toHaveLength(300);
  expect((await messages.next()).value).toMatchObject({ Full: true, Jobs: [] });
  stream.change(allocations[0] as AllocationView);
  expect((await messages.next()).value.Jobs).toHaveLength(1);
});

test("a few large jobs also trigger a full message, even if the stream is never idle", async () => {
  const stream = new NodeStream({ index: 7, indexes: { replacedAt: 0 } } as StateView);
  const messages = stream.messages([], new AbortController().signal);
  await messages.next();
  const Meta = { padding: "x".repeat(4 * 2 ** 20) };
  const sent: NodeAllocations[] = [];
  for (let n = 0; n < 6; n++) {
    stream.change({ ID: `${n}`, Job: Job.create({ Meta }) } as AllocationView);
    stream.remove({ ID: `purged-${n}`, NoShutdownDelay: true } as AllocationView);
    sent.push((await messages.next()).value);
  }
  expect(sent.map(({ Full }) => Full)).toEqual([false, false, false, false, true, false]);
  expect(sent[4]?.HurriedIDs).toEqual(["purged-4"]);
});
