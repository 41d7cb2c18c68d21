import { Member } from "@steppe/proto";
import { createDirectory } from "@steppe/rpc";
import { expect, test } from "vitest";
import { RemoteServers, type StoredServers } from "./remote-servers.ts";

const member = (Address: string, Region: string) =>
  Member.create({ Name: `${Address}.${Region}`, Region, Address, GrpcPort: 1, Status: "alive", Heartbeat: 1 });
const STORED: StoredServers = { join: ["a:1", "b:1"], regions: [["eu", ["e1:1"]]] };
const WEEK_MS = 7 * 86_400_000;

function start(join: readonly string[]) {
  const directory = createDirectory({ self: member("u1", "us") });
  directory.mergeRegions("eu=1", 0);
  const remote = new RemoteServers(directory, join);
  remote.load(STORED);
  return { directory, remote };
}

test("a region's addresses follow its servers, and outlast their place in the member list", () => {
  const { directory, remote } = start(STORED.join);
  expect(remote.update(0)).toEqual(STORED);
  directory.merge([member("u2", "us"), member("e1", "eu"), member("e2", "eu"), member("e3", "eu")], 0);
  directory.depart("e1.eu", false, 1, 0);
  for (const nowMs of [0, WEEK_MS]) expect(remote.update(nowMs).regions).toEqual([["eu", ["e2:1", "e3:1"]]]);
});

test("a removed region is forgotten", () => {
  const { directory, remote } = start(STORED.join);
  directory.removeRegion("eu", 0);
  expect(remote.addresses).toEqual([]);
});

test("a new join address discards the stored addresses, and a shorter list does not", () => {
  expect(start(["a:1", "other:1"]).remote.addresses).toEqual([]);
  expect(start([]).remote.addresses).toEqual(STORED.regions);
});
