// Promise 2: a server whose state differs from the others' at the same index stops serving that state.
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { encodeRecord, readSegment, SEGMENT_SUFFIX } from "@steppe/log/internal";
import { Entry } from "@steppe/proto";
import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { expectJobs, register } from "../support/acknowledged.ts";
import { call } from "../support/api.ts";

/** Damages the record at index `at` in a way that checksums cannot see, as when memory fails before it is written. */
function replaceInRecord(directory: string, at: number, before: string, after: string): void {
  for (const name of globSync(`**/*${SEGMENT_SUFFIX}`, { cwd: directory })) {
    const bytes = readFileSync(join(directory, name));
    const { headerSize, records } = readSegment(bytes) ?? expect.unreachable();
    const changed = records.map(({ index, payload }) => {
      if (index !== at) return encodeRecord({ index, payload });
      const text = Buffer.from(payload).toString("latin1").replaceAll(before, after);
      return encodeRecord({ index, payload: Buffer.from(text, "latin1") });
    });
    writeFileSync(join(directory, name), Buffer.concat([bytes.subarray(0, headerSize), ...changed]));
  }
}

/** The newest index for which the journal has a leader's digest. */
function digestIndexIn(directory: string): number {
  const indexes = globSync(`**/*${SEGMENT_SUFFIX}`, { cwd: directory })
    .flatMap((name) => readSegment(readFileSync(join(directory, name)))?.records ?? [])
    .flatMap(({ payload }) => Entry.decode(payload).Commands)
    .map(({ Kind }) => (Kind?.$case === "ClaimLease" ? Kind.value.DigestIndex : 0));
  return Math.max(0, ...indexes);
}

test("a server whose journal differs from the log exits, and the others keep serving", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 3, workers: 0, clients: 0 });
  const { servers } = cluster.region("us");
  const [faulty, ...others] = servers as [ClusterProcess, ...ClusterProcess[]];
  const damaged = await register([faulty], ["the-right-job"]);
  // If the journal's last record differs from the log's, the region takes the log for lost. So only the registration is
  // damaged, and another follows it. The job's plan names the job too, but may be written last.
  const index = await register([faulty], ["a-later-job"]);
  await faulty.kill();
  // A server learns that it differs from the first claim or renewal of the lease after the damaged record.
  await until("the log has a later digest", () => digestIndexIn(join(cluster.folder, `${others[0]?.id}`)) >= index);
  replaceInRecord(join(cluster.folder, faulty.id), damaged, "the-right-job", "the-wrong-job");

  // The server may exit before its start has ended.
  await faulty.start().catch(() => undefined);
  const logTail = () => readFileSync(faulty.logFile, "utf8").split("\n").slice(-20).join("\n");
  const answers = new Set<string>();
  await eventually(async () => {
    const answer = await call("GET", `${faulty.http}/v1/jobs`).catch(() => undefined);
    if (answer?.status === 200) answers.add(answer.text);
    expect(faulty.state, `the log of ${faulty.id} ends with:\n${logTail()}`).toBe("failed");
  });

  expect([...answers].join()).not.toContain("the-wrong-job");
  expect(readFileSync(faulty.logFile, "utf8")).toContain("this replica's state cannot be trusted");
  await register(others, ["the-next-job"]);
  await expectJobs(others, ["the-right-job", "a-later-job", "the-next-job"], index);
});
