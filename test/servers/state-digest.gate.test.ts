// Promise 2: a server whose state differs from the others' at the same index stops serving that state.
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cluster, type Part } from "@steppe/cluster";
import { encodeRecord, readSegment, SEGMENT_SUFFIX } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { expectJobs, register } from "../support/acknowledged.ts";
import { call } from "../support/api.ts";

/** Damage that checksums cannot see, as when memory fails before a record is written. */
function replaceInJournal(directory: string, before: string, after: string): void {
  for (const name of globSync(`**/*${SEGMENT_SUFFIX}`, { cwd: directory })) {
    const bytes = readFileSync(join(directory, name));
    const { headerSize, records } = readSegment(bytes) ?? expect.unreachable();
    const changed = records.map(({ index, payload }) => {
      const text = Buffer.from(payload).toString("latin1").replaceAll(before, after);
      return encodeRecord({ index, payload: Buffer.from(text, "latin1") });
    });
    writeFileSync(join(directory, name), Buffer.concat([bytes.subarray(0, headerSize), ...changed]));
  }
}

test("a server whose journal differs from the log exits, and the others keep serving", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 3, workers: 0, clients: 0 });
  const { servers } = cluster.region("us");
  const [faulty, ...others] = servers as [Part, ...Part[]];
  await register([faulty], ["the-right-job"]);
  // A start compares the journal's last record with the log's, so that record stays as it is.
  const index = await register([faulty], ["a-later-job"]);
  await faulty.kill();
  await eventually(async () => {
    const { body } = await call("GET", `${others[0]?.http}/v1/status/leader`);
    expect(others.map(({ rpc }) => rpc)).toContain(body);
  });
  replaceInJournal(join(cluster.folder, faulty.id), "the-right-job", "the-wrong-job");

  // The server may exit before its start has ended.
  await faulty.start().catch(() => undefined);
  const answers = new Set<string>();
  await eventually(async () => {
    const answer = await call("GET", `${faulty.http}/v1/jobs`).catch(() => undefined);
    if (answer?.status === 200) answers.add(answer.text);
    expect(faulty.state).toBe("failed");
  });

  expect([...answers].join()).not.toContain("the-wrong-job");
  expect(readFileSync(join(cluster.folder, faulty.id, "log"), "utf8")).toContain(
    "this replica's state cannot be trusted",
  );
  await register(others, ["the-next-job"]);
  await expectJobs(others, ["the-right-job", "a-later-job", "the-next-job"], index);
});
