// Compares a mounted lossy disk that is full or failing with real ext4. Needs root, FUSE and a loop device.
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { DiskServer } from "./disk-server.ts";
import type { Impairment } from "./disks.ts";
import { Ext4 } from "./testing/ext4.ts";

async function lossyDisk() {
  const path = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "steppe-disk-")));
  const [server, disks] = [new DiskServer(), [{ machine: "m", path, prefix: "/data", isNode: false }]];
  await server.change(disks, { kind: "mount" });
  onTestFinished(() => server.unmountAll([path]).then(() => fs.rmSync(path, { recursive: true })));
  const impair = async (impairment: Impairment) => {
    await server.impair([{ id: 1, disks, ...impairment }], []);
    return () => server.impair([], []);
  };
  return {
    impair,
    emptyDirectory: () => path,
    fill: () => impair({ calls: ["allocate"] }),
    failNewBlocks: () => impair({ calls: ["sync"] }),
    losePower: () => server.change(disks, { kind: "power-loss" }),
  };
}

async function onBoth<T>(play: (disk: Ext4 | Awaited<ReturnType<typeof lossyDisk>>) => Promise<T>): Promise<T> {
  using ext4 = new Ext4();
  const real = await play(ext4);
  expect(await play(await lossyDisk())).toEqual(real);
  return real;
}

/** The call's result or error code. */
function on(file: string, call: (fd: number) => unknown): unknown {
  const fd = fs.openSync(file, fs.constants.O_RDWR | fs.constants.O_CREAT);
  try {
    return call(fd) ?? "ok";
  } catch (error) {
    return (error as NodeJS.ErrnoException).code;
  } finally {
    fs.closeSync(fd);
  }
}

const write = (file: string, at: number, length: number, letter = "x") =>
  on(file, (fd) => fs.writeSync(fd, letter.repeat(length), at));
/** Run-length encodes the file, as in `a4096 _100`, where `_` is a zero byte. */
const runsIn = (file: string) =>
  (
    fs
      .readFileSync(file, "latin1")
      .replaceAll("\0", "_")
      .match(/(.)\1*/g) ?? []
  )
    .map((it) => `${it[0]}${it.length}`)
    .join(" ");

test.for([
  ["an append", 12_288, "a4096 _8192 c100"],
  ["a write to one of its blocks", 4_096, "a4096 c100 b3996 _4096"],
] as const)("a power loss drops the cached data of a failed sync, although %s is synced", async ([, at, left]) => {
  const outcome = await onBoth(async (disk) => {
    const file = join(disk.emptyDirectory(), "log");
    write(file, 0, 4_096, "a");
    on(file, fs.fsyncSync);
    const repair = await disk.failNewBlocks();
    write(file, 4_096, 8_192, "b");
    // Accept any error code, because the loop device reports its failure as ENOSPC.
    const hasFailed = on(file, fs.fsyncSync) !== "ok";
    await repair();
    const [retry, cached] = [on(file, fs.fsyncSync), runsIn(file)];
    write(file, at, 100, "c");
    on(file, fs.fsyncSync);
    await disk.losePower();
    return { hasFailed, retry, cached, left: runsIn(file) };
  });
  expect(outcome).toEqual({ hasFailed: true, retry: "ok", cached: "a4096 b8192", left });
});

test("a full disk fails only the calls that need a new block", async () => {
  const outcome = await onBoth(async (disk) => {
    const cwd = disk.emptyDirectory();
    const sh = (command: string) => spawnSync("sh", ["-c", command], { cwd }).status === 0;
    const file = join(cwd, "file");
    write(file, 0, 100);
    sh("truncate -s 20000 sparse; fallocate -l 20000 reserved; sync file sparse reserved");
    const free = await disk.fill();
    const writes = [write(file, 0, 50), write(file, 100, 50), write(file, 4_000, 200), write(file, 4_096, 1)];
    const others = ["sparse", "reserved", "new"].map((it) => write(join(cwd, it), 9_000, 10));
    const commands = ["mkdir d", "fallocate -l 9000 new", "truncate -s 50000 sparse", "mv new old", "sync file"].map(
      sh,
    );
    const { bavail } = fs.statfsSync(cwd);
    await free();
    return { writes, others, commands, bavail, later: write(file, 4_096, 1) };
  });
  expect(outcome).toMatchObject({ writes: [50, 50, 96, "ENOSPC"], others: ["ENOSPC", 10, "ENOSPC"], later: 1 });
});

test("a failed sync leaves the old blocks on disk, and a rule respects its files and count", async () => {
  const disk = await lossyDisk();
  const [wal = "", other = ""] = ["a.wal", "other"].map((it) => join(disk.emptyDirectory(), it));
  write(wal, 0, 5_000, "a");
  on(wal, fs.fsyncSync);
  await disk.impair({ calls: ["sync"], files: "*.wal", count: 2 });
  for (const at of [10, 5_000]) write(wal, at, 10, "b");

  expect([other, wal, wal, wal].map((it) => on(it, fs.fdatasyncSync))).toEqual(["ok", "EIO", "EIO", "ok"]);

  expect((await disk.losePower()).damage).toEqual([
    { machine: "m", path: "/data/a.wal", effect: "lost writes", bytes: 20 },
  ]);
  expect([runsIn(wal), on(wal, fs.fsyncSync)]).toEqual(["a5000 _10", "ok"]);
});

test("reads fail although the kernel has cached the file, and a rule outlasts a power loss", async () => {
  const disk = await lossyDisk();
  const file = join(disk.emptyDirectory(), "file");
  write(file, 0, 10);
  on(file, fs.fsyncSync);
  expect(runsIn(file)).toBe("x10");
  const repair = await disk.impair({ calls: ["read", "write"] });

  expect(on(file, fs.readFileSync)).toBe("EIO");
  await disk.losePower();
  expect(write(file, 0, 1, "y")).toBe("EIO");
  await repair();
  expect(runsIn(file)).toBe("x10");
});
