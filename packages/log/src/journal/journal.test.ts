// The journal preserves its durable records, tested with truncation at every byte and with corrupted bytes.
import {
  chmodSync,
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unprivileged } from "@steppe/runtime/internal";
import { describe, expect, onTestFinished, test } from "vitest";
import { markOf } from "../identity.ts";
import type { LogRecord } from "../log.ts";
import { LOG, open, readAll, records, textOf } from "../testing/journals.ts";

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "steppe-journal-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

describe("journal", () => {
  test("a reopened journal has all its records, and accepts more", async () => {
    const folder = temporaryFolder();
    const before = await open(folder, 200);
    await before.restart(LOG, 0);
    for (let n = 1; n <= 40; n += 2) await before.append(records(n, n + 1));
    await before.close();
    const journal = await open(folder, 200);
    expect(journal).toMatchObject({ identity: LOG, first: 1, last: 40 });
    expect(journal.lastMark).toEqual(before.lastMark);
    await journal.append(records(41, 41));
    expect(textOf(await readAll(journal))).toEqual(textOf(records(1, 41)));
    await journal.close();
  });

  test("dropping records through an index keeps all later records", async () => {
    const folder = temporaryFolder();
    const journal = await open(folder, 200);
    await journal.restart(LOG, 0);
    for (let n = 1; n <= 40; n++) await journal.append(records(n, n));
    await journal.dropThrough(25);
    expect(journal.first).toBeGreaterThan(10);
    expect(journal.first).toBeLessThanOrEqual(26);
    await journal.close();
    expect(textOf(await readAll(await open(folder)))).toEqual(textOf(records(journal.first, 40)));
  });

  test("a restart for another log empties the journal, and can keep the old files as orphans", async () => {
    const folder = temporaryFolder();
    const journal = await open(folder);
    await journal.restart(LOG, 0);
    await journal.append(records(1, 3));
    await journal.restart({ epoch: 1, id: "a", base: 9 }, 9, true);
    expect(journal).toMatchObject({ first: 10, last: 9, lastMark: undefined });
    await journal.append(records(10, 11));
    await journal.close();
    expect(await open(folder)).toMatchObject({ identity: { epoch: 1, id: "a", base: 9 }, first: 10, last: 11 });
    expect(readdirSync(folder)).toEqual(["0000000000000001.journal.0.orphaned", "0000000000000010.journal"]);
  });

  test("a segment with a flipped bit anywhere in its header is moved aside", async () => {
    const folder = temporaryFolder();
    const journal = await open(folder);
    await journal.restart(LOG, 0);
    const path = join(folder, "0000000000000001.journal");
    const headerSize = readFileSync(path).length;
    await journal.append(records(1, 10));
    await journal.close();
    const whole = readFileSync(path);
    for (let at = 0; at < headerSize; at++) {
      const damaged = Buffer.from(whole.with(at, whole.readUInt8(at) ^ 1));
      writeFileSync(path, damaged);
      expect(await open(folder), `byte ${at}`).toMatchObject({ identity: undefined });
      expect(readFileSync(`${path}.unused`)).toEqual(damaged);
    }
  });

  test("a record with a non-consecutive index is rejected", async () => {
    const journal = await open(temporaryFolder());
    await journal.restart(LOG, 5);
    await expect(journal.append(records(5, 5))).rejects.toThrow("entry 5 does not follow 5");
    await expect(journal.append(records(7, 7))).rejects.toThrow("entry 7 does not follow 5");
  });

  test("a read can start at any record, including records that are larger than one read", async () => {
    const folder = temporaryFolder();
    const written = await open(folder, 4 << 20);
    await written.restart(LOG, 0);
    // Mixes records of a few bytes, a few KiB, and occasionally over 1 MiB.
    const sizeOf = (index: number) => (index % 97 === 0 ? 1_200_000 : index % 3 === 0 ? 9_000 : 40);
    const of = (index: number) => records(index, index, sizeOf(index))[0] as LogRecord;
    const all = Array.from({ length: 400 }, (_, n) => of(n + 1));
    for (let n = 0; n < all.length; n += 8) await written.append(all.slice(n, n + 8));
    for (const journal of [written, await open(folder, 4 << 20)]) {
      for (const from of [1, 2, 96, 97, 98, 250, 388, 389, 400]) {
        expect((await journal.read(from))[0]?.payload, `record ${from}`).toEqual(of(from).payload);
        expect(await journal.markAt(from)).toEqual(markOf(of(from)));
      }
      expect((await readAll(journal)).length).toBe(400);
      expect(await journal.read(401)).toEqual([]);
    }
  });

  test("a journal that is torn at any byte keeps its complete records, and accepts more", async () => {
    const folder = temporaryFolder();
    const journal = await open(folder);
    await journal.restart(LOG, 0);
    const ends: number[] = [];
    const name = readdirSync(folder)[0] as string;
    for (let n = 1; n <= 6; n++) {
      await journal.append(records(n, n, 10 + n));
      ends.push(readFileSync(join(folder, name)).length);
    }
    await journal.close();
    const whole = readFileSync(join(folder, name));
    for (let size = 0; size <= whole.length; size++) {
      const torn = temporaryFolder();
      copyFileSync(join(folder, name), join(torn, name));
      truncateSync(join(torn, name), size);
      // In half of the cases, garbage takes the place of the truncated bytes.
      if (size % 2 === 1)
        writeFileSync(join(torn, name), Buffer.concat([whole.subarray(0, size), Buffer.alloc(30, 0x5a)]));
      const again = await open(torn);
      const kept = ends.filter((end) => end <= size).length;
      expect(again.last, `cut at ${size}`).toBe(kept);
      if (again.identity === undefined) continue;
      await again.append(records(kept + 1, kept + 1));
      expect(textOf(await readAll(again))).toEqual(
        textOf([
          ...records(1, 6)
            .slice(0, kept)
            .map(({ index }) => records(index, index, 10 + index)[0] as LogRecord),
          ...records(kept + 1, kept + 1),
        ]),
      );
      await again.close();
    }
  });

  test("corruption in the middle keeps the earlier records, and moves later segments aside", async () => {
    const folder = temporaryFolder();
    const journal = await open(folder, 200);
    await journal.restart(LOG, 0);
    for (let n = 1; n <= 20; n++) await journal.append(records(n, n));
    await journal.close();
    const [, second] = readdirSync(folder);
    const bytes = readFileSync(join(folder, second as string));
    bytes[bytes.length - 5] = (bytes[bytes.length - 5] as number) ^ 1;
    writeFileSync(join(folder, second as string), bytes);
    const again = await open(folder, 200);
    expect(again.last).toBeGreaterThan(1);
    expect(again.last).toBeLessThan(20);
    expect(textOf(await readAll(again))).toEqual(textOf(records(1, again.last)));
    expect(readdirSync(folder).some((name) => name.endsWith(".unused"))).toBe(true);
  });
});

describe("journal in a directory without write permission", () => {
  test("fails when it needs a new segment, and continues after a repair once it has permission", async () => {
    const folder = temporaryFolder();
    const journal = await open(folder, 200);
    await journal.restart(LOG, 0);
    await journal.append(records(1, 1));
    let written = 1;
    chmodSync(folder, 0o500);
    {
      using _ = unprivileged();
      const error = await (async () => {
        for (; written < 100; written++) await journal.append(records(written + 1, written + 1));
      })().catch((it: unknown) => it);
      expect(error).toMatchObject({ code: "denied", message: expect.stringContaining("permission denied: give") });
      expect(journal.last).toBe(written);
    }
    chmodSync(folder, 0o700);
    await journal.repair();
    await journal.append(records(written + 1, written + 2));
    await journal.close();
    expect(textOf(await readAll(await open(folder, 200)))).toEqual(textOf(records(1, written + 2)));
  });
});
