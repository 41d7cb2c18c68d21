import { DEADLINE_MS, eventually, watchChildProcesses } from "@steppe/runtime/internal";
import { afterEach, describe, expect, test } from "vitest";
import { JobFileReader } from "./job-file-reader.ts";

let reader: JobFileReader;

afterEach(() => reader.close());

const small = { text: 'job "j" {}', variables: "", canonicalize: false };
const groups = Array.from({ length: 6_500 }, (_, i) => `group "g${i}" {\n  task "t" {\n    driver = "d"\n  }\n}\n`);
const large = { ...small, text: `job "j" {\n${groups.join("")}}` };

const jobOf = (json: Uint8Array): object => JSON.parse(new TextDecoder().decode(json));

describe("a job file reader", () => {
  test("returns each file's own result or error when several are queued", async () => {
    reader = new JobFileReader();
    const answers = await Promise.allSettled([
      reader.read(large),
      reader.read({ ...small, text: "job {}" }),
      reader.read({ ...small, canonicalize: true }),
    ]);
    expect(answers.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled"]);
    expect(answers[1]).toMatchObject({
      reason: { code: "invalid", message: expect.stringContaining("input.hcl:1:1") },
    });
    expect(jobOf((answers[2] as PromiseFulfilledResult<Uint8Array>).value)).toMatchObject({
      ID: "j",
      Region: "global",
    });
  });

  test("rejects each file that exceeds the time limit", async () => {
    reader = new JobFileReader({ timeMs: 1, heapMb: 512 });
    const refusal = { code: "invalid", message: "the job file is too complex: parsing took more than 0.001 s" };
    await expect(reader.read(large)).rejects.toMatchObject(refusal);
    await expect(reader.read(large)).rejects.toMatchObject(refusal);
  });

  test("rejects a file that exceeds the memory limit, and still reads the next file", async () => {
    reader = new JobFileReader({ timeMs: DEADLINE_MS, heapMb: 30 });
    await expect(reader.read({ ...large, canonicalize: true })).rejects.toMatchObject({
      code: "invalid",
      message: "the job file is too complex: parsing used more than 30 MB of memory",
    });
    expect(jobOf(await reader.read(small))).toMatchObject({ ID: "j", Region: null });
  });

  test("fails only the current file when V8 has a fatal error", async () => {
    using children = watchChildProcesses();
    reader = new JobFileReader();
    await reader.read(small);
    const [parser] = children.running("job-file-process");
    const reading = reader.read(large);
    // V8 ends a process with this signal when an internal check fails.
    parser?.kill("SIGTRAP");

    await expect(reading).rejects.toThrow("the process that parses job files exited with SIGTRAP");
    expect(jobOf(await reader.read(small))).toMatchObject({ ID: "j" });
  });

  test("stops its child process while idle", async () => {
    using children = watchChildProcesses();
    reader = new JobFileReader({ idleMs: 1 });
    await reader.read(small);
    expect(children.running("job-file-process")).toHaveLength(1);

    await eventually(() => expect(children.running("job-file-process")).toEqual([]));
    expect(jobOf(await reader.read(small))).toMatchObject({ ID: "j" });
  });
});
