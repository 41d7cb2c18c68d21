import { expect, test } from "vitest";
import { encodeFileHeader } from "../file-header.ts";
import { encodeSnapshotFile, readSnapshotFile, type SnapshotMeta } from "./snapshot-file.ts";

const ABOUT: SnapshotMeta = {
  index: 12,
  region: "us",
  digest: 7,
  time: 9,
  version: "1",
  log: { epoch: 0, id: "", base: 0 },
};
const RECORDS = Array.from({ length: 50 }, (_, n) => Buffer.from(`record ${n}`));

async function fileOf(): Promise<Buffer> {
  const buffers: Uint8Array[] = [];
  for await (const buffer of encodeSnapshotFile(ABOUT, RECORDS)) buffers.push(buffer);
  return Buffer.concat(buffers);
}

async function* inChunks(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function read(bytes: Uint8Array, size = 64): Promise<{ about: SnapshotMeta; content: string }> {
  const { about, records } = await readSnapshotFile(inChunks(bytes, size));
  const all: Uint8Array[] = [];
  for await (const buffer of records) all.push(buffer);
  return { about, content: Buffer.concat(all).toString() };
}

test("a snapshot file round-trips in chunks of any size", async () => {
  const file = await fileOf();
  for (const size of [1, 3, 64, file.length]) {
    expect(await read(file, size)).toEqual({ about: ABOUT, content: RECORDS.join("") });
  }
});

test("a snapshot file that is truncated at any byte is rejected", async () => {
  const file = await fileOf();
  for (let size = 0; size < file.length; size++) {
    await expect(read(file.subarray(0, size)), `cut at ${size}`).rejects.toThrow("is truncated");
  }
});

test("a snapshot file with any changed or extra byte is rejected", async () => {
  const file = await fileOf();
  for (let at = 0; at < file.length; at++) {
    const rotten = Buffer.from(file);
    rotten[at] = (rotten[at] as number) ^ 0x40;
    await expect(read(rotten), `byte ${at}`).rejects.toThrow(/is (damaged|truncated|not a Steppe snapshot)/);
  }
  await expect(read(Buffer.from(file).fill(0, 6))).rejects.toThrow("is damaged");
  await expect(read(Buffer.concat([file, Buffer.from("x")]))).rejects.toThrow("has unexpected data after its end");
});

test("a large buffer is split into chunks of at most 1 MiB", async () => {
  const whole = Buffer.alloc(2_500_000, "record");
  const chunks: Uint8Array[] = [];
  const { records } = await readSnapshotFile(encodeSnapshotFile(ABOUT, [whole]));
  for await (const chunk of records) chunks.push(chunk);
  expect(Math.max(...chunks.map(({ length }) => length))).toBe(1024 * 1024);
  expect(Buffer.concat(chunks)).toEqual(whole);
});

test("a snapshot file of a later format is rejected with that format's number", async () => {
  const file = encodeFileHeader((await fileOf()).readUInt32BE(0), 9, ABOUT);
  await expect(read(file)).rejects.toThrow("has format 9; this version reads format 1");
});
