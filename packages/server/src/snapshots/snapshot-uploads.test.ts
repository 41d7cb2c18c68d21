import type { Clock } from "@steppe/model";
import { SnapshotPiece } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { SnapshotUploads } from "./snapshot-uploads.ts";

/** Collects the uploaded files in `files`, and uses a clock whose timers the test fires by hand. */
function world() {
  const files: string[] = [];
  const timers: (() => void)[] = [];
  const clock: Clock = {
    monotonicMs: () => 0,
    wallNs: () => 0,
    after: (_ms, signal) =>
      new Promise((resolve, reject) => {
        timers.push(resolve);
        signal?.addEventListener("abort", () => reject(signal.reason), { once: true });
      }),
  };
  const uploads = new SnapshotUploads({
    clock,
    id: () => `u${files.length}`,
    async restore(file) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of file) chunks.push(chunk);
      files.push(Buffer.concat(chunks).toString());
      return { Index: 42, Warnings: "no key" };
    },
  });
  const take = (UploadID: string, Offset: number, text: string, End = false) =>
    uploads.take({ ...SnapshotPiece.create(), UploadID, Offset, Data: Buffer.from(text), End });
  return { files, timers, take };
}

test("chunks uploaded in order form one file, and the last call returns the index", async () => {
  const { files, take } = world();
  const { UploadID } = await take("", 0, "abc");
  expect(await take(UploadID, 3, "de")).toEqual({ UploadID, Index: 0, Warnings: "" });
  expect(await take(UploadID, 5, "", true)).toEqual({ UploadID, Index: 42, Warnings: "no key" });
  expect(files).toEqual(["abcde"]);
  await expect(take(UploadID, 5, "", true)).rejects.toThrow("upload not found");
});

test("a repeated chunk fails the upload and restores nothing", async () => {
  const { files, take } = world();
  const { UploadID } = await take("", 0, "abc");
  await expect(take(UploadID, 0, "abc")).rejects.toThrow("expected snapshot offset 3, not 0");
  expect(files).toEqual([]);
});

test("an idle upload is abandoned after a timeout", async () => {
  const { files, timers, take } = world();
  const { UploadID } = await take("", 0, "abc");
  await eventually(() => expect(timers.length).toBeGreaterThan(0));
  timers.at(-1)?.();
  await eventually(async () =>
    expect(await take(UploadID, 3, "d").catch((error: Error) => error.message)).toMatch(/not found|timed out/),
  );
  expect(files).toEqual([]);
});
