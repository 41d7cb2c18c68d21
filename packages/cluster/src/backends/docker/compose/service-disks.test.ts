import { expect, test } from "vitest";
import { type DiskMount, type DiskUser, ServiceDisks } from "./service-disks.ts";

const volume = (name: string, more = {}): DiskMount => ({
  target: `/${name}`,
  path: name,
  isVolume: true,
  isWritable: true,
  isFile: false,
  ...more,
});
const user = (name: string, mounts: DiskMount[], isUp = true): DiskUser => ({
  name: `${name}-1`,
  machine: `eu/service:${name}/1`,
  pid: isUp ? 7 : 0,
  isUp,
  completes: false,
  mounts,
});
const DB = "eu/service:db";
const BACKUP = user("backup", [volume("data", { isWritable: false })]);

test.each<[string, string, DiskUser[], string[], RegExp?]>([
  ["its own volume", DB, [user("db", [volume("data")])], ["data"]],
  [
    "a volume that another container reads",
    DB,
    [user("db", [volume("data")]), BACKUP],
    [],
    /backup-1 goes on using it/,
  ],
  ["a volume whose reader also loses power", "eu", [user("db", [volume("data")]), BACKUP], ["data"]],
  ["a volume whose reader is down", DB, [user("db", [volume("data")]), { ...BACKUP, isUp: false }], ["data"]],
  ["a shared and a private volume", DB, [user("db", [volume("data"), volume("wal")]), BACKUP], ["wal"]],
  [
    "a bind mount of the user's directory",
    DB,
    [user("db", [volume("logs"), volume("data", { isVolume: false })])],
    ["logs"],
    /\/data of db-1 cannot lose power/,
  ],
  ["no volume", "eu", [user("db", [])], [], /there is no volume in db-1/],
  ["only a configuration file", DB, [user("db", [volume("conf", { isFile: true })])], ["conf"], /there is no volume/],
  ["a volume, beside a service without one", "eu", [user("db", [volume("data")]), user("app", [])], ["data"]],
])("a power loss finds the affected and the untested mounts of a service with %s", (_, target, users, lost, reason) => {
  const disks = new ServiceDisks(users);
  expect(disks.losable(target).map(({ path }) => path)).toEqual(lost);
  expect(disks.uncovered(target).map((it) => it.reason)).toEqual(reason ? [expect.stringMatching(reason)] : []);
});

test.each<[string, DiskUser[]]>([
  ["eu/service:db/1 is running, so crash it first", [user("db", [volume("data")])]],
  ["eu/service:backup/1 is running, so crash it first", [user("db", [volume("data")], false), BACKUP]],
  ["it writes to your own data", [user("db", [volume("data", { isVolume: false })], false)]],
])("corrupt is rejected with: %s", (message, users) => {
  expect(() => new ServiceDisks(users).checkCorruptible(DB, false)).toThrow(message);
});
