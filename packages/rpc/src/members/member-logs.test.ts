// Which servers count as a region, and which regions are known. The tests merge the directories directly.
import { knownRegions } from "@steppe/model";
import { expect, test } from "vitest";
import { member } from "../testing/world.ts";
import { createDirectory, type Directory } from "./directory.ts";
import type { MemberLog } from "./member-logs.ts";

const nats = (createdMs: number, epoch = 0): MemberLog => ({ embedded: false, epoch, createdMs, id: "" });
const embedded = (createdMs: number): MemberLog => ({ ...nats(createdMs), embedded: true });

let nowMs = 0;

/** Without `log`, the server has no `log` tag. */
function server(name: string, log?: MemberLog, startedMs = log?.createdMs ?? 0): Directory {
  const self = member(name, name.split(".")[1] ?? "", { Incarnation: startedMs * 1e6, GrpcPort: startedMs });
  const directory = createDirectory({ self });
  if (log !== undefined) directory.follow(log);
  return directory;
}

/** Each second, every directory exchanges members with the first one. `peers` also share a NATS. */
function gossip(seconds: number, [hub, ...others]: [Directory, ...Directory[]], peers: Directory[] = []): void {
  for (let n = 0; n < seconds; n++) {
    nowMs += 1_000;
    hub.beat();
    for (const other of others) {
      other.beat();
      hub.merge(other.heardOf(nowMs), nowMs);
      other.merge(hub.heardOf(nowMs), nowMs);
    }
    for (const from of peers) for (const to of peers) to.mergePeers([from.self()], nowMs);
  }
}

const eu = (directory: Directory) =>
  directory
    .servers("eu", nowMs)
    .map(({ name }) => name)
    .sort();

test.each([
  ["two embedded logs", embedded(1), embedded(2)],
  ["embedded, then NATS", embedded(1), nats(2)],
  ["NATS, then embedded", nats(1), embedded(2)],
  ["two NATS clusters", nats(1), nats(2)],
])("%s: the servers stay separate, and others use the older log until the region is removed", (_, first, second) => {
  const [us, a, b] = [server("s.us", nats(0)), server("a.eu", first), server("b.eu", second)];
  gossip(1, [us, b, a]);
  expect([eu(us), eu(a), eu(b)]).toEqual([["a.eu"], ["a.eu"], ["b.eu"]]);
  gossip(6, [us, b, a]);
  expect(us.rivals(nowMs).map(({ Name }) => Name)).toEqual(["b.eu"]);
  gossip(10, [us, b]);
  expect([eu(us), us.regions(nowMs)]).toEqual([[], ["us"]]);
  us.removeRegion("eu", nowMs);
  gossip(3, [us, b]);
  expect(eu(us)).toEqual(["b.eu"]);
});

test("rivals that never hear of each other, as under TLS: the younger does not take over, even by restarting", () => {
  const [us, a, b] = [server("s.us", nats(0)), server("a.eu", nats(1)), server("b.eu", nats(2))];
  for (let second = 0; second < 6; second++) {
    nowMs += 1_000;
    for (const it of [a, b]) it.beat();
    us.merge([a.self(), b.self()], nowMs);
  }
  gossip(10, [us, server("b.eu", nats(2), 3)]);
  expect(eu(us)).toEqual([]);
});

test("two logs under one server name: other regions settle on the older", () => {
  const [us, a, b] = [server("s.us", nats(0)), server("a.eu", embedded(1)), server("a.eu", embedded(2))];
  gossip(5, [us, a, b]);
  expect(us.servers("eu", nowMs).map(({ address }) => address)).toEqual(["127.0.0.1:1"]);
  gossip(10, [us, b]);
  expect(eu(us)).toEqual([]);
});

test("a rebuilt log takes over at once, and a server that missed the rebuild stays a member", () => {
  const [us, a, b] = [server("s.us", nats(0)), server("a.eu", nats(1)), server("b.eu", nats(1))];
  gossip(6, [us, a, b], [a, b]);
  const rebuilt = server("a.eu", nats(9, 1));
  gossip(1, [us, rebuilt]);
  expect(eu(us)).toEqual(["a.eu"]);
  gossip(6, [us, rebuilt]);
  expect(rebuilt.members(nowMs).map(({ Name }) => Name)).toContain("b.eu");
  gossip(2, [us, rebuilt, server("b.eu", nats(9, 1))]);
  expect(eu(us)).toEqual(["a.eu", "b.eu"]);
});

test("a region that starts afresh after its servers died replaces them", () => {
  const us = server("s.us", nats(0));
  gossip(6, [us, server("a.eu", embedded(1))]);
  gossip(6, [us, server("b.eu", embedded(2))]);
  expect(eu(us)).toEqual(["b.eu"]);
});

test("a server without the `log` tag counts if it is heard on the region's NATS, and not otherwise", () => {
  const [us, a] = [server("s.us", nats(0)), server("a.eu", nats(1))];
  const [peer, stray] = [server("b.eu", undefined, 2), server("c.eu", undefined, 3)];
  gossip(8, [us, a, peer, stray], [a, peer]);
  for (const directory of [us, a]) expect(eu(directory)).toEqual(["a.eu", "b.eu"]);
});

test("a removal spreads, also to a server that missed it, and a live server undoes it", () => {
  const [us, asia, gone] = [server("s.us", nats(0)), server("s.asia", nats(0)), server("s.eu", nats(0))];
  const known = () => [us, asia].map((it) => knownRegions(it.members(nowMs)).join());
  gossip(3, [us, asia, gone]);
  gossip(8, [us, asia]);
  us.removeRegion("eu", nowMs);
  gossip(3, [us, asia]);
  expect(known()).toEqual(["asia,us", "asia,us"]);
  gossip(3, [us, asia, gone]);
  expect(known()).toEqual(["asia,eu,us", "asia,eu,us"]);
});
