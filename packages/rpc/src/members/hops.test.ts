import { describe, expect, it } from "vitest";
import { member } from "../testing/world.ts";
import { createDirectory } from "./directory.ts";
import { formatRelayTag, type Hop, hopsOf, offersRelay } from "./hops.ts";

const hops = (names: string): Hop[] =>
  (names.match(/\S+/g) ?? []).map((name) => ({ name, address: name, alive: true, region: name.slice(0, 2) }));

describe("the order of hops", () => {
  it.each([
    ["no relay: the region's own order, connected or not", "", "eu2", "eu1 eu2"],
    ["a good link: direct first", "ap1", "eu1 eu2 ap1", "eu1 eu2 ap1"],
    ["one server down: the other server comes before any relay", "ap1", "eu2 ap1", "eu2 ap1 eu1"],
    ["a bad link: relays in their order, before dialling", "sa1 ap1", "ap1 sa1", "sa1 ap1 eu1 eu2"],
    ["a relay that is not connected is left out", "sa1 ap1", "ap1", "ap1 eu1 eu2"],
    ["no relay is connected: the region's own order", "ap1", "eu2", "eu1 eu2"],
  ])("%s", (_, relays, connected, expected) => {
    const links = { isConnected: ({ name }: Hop) => connected.includes(name), relays: () => hops(relays) };
    expect([...hopsOf(hops("eu1 eu2"), links)].map(({ name }) => name).join(" ")).toBe(expected);
  });

  it("connections that close during an attempt are not dialled before the relay", () => {
    let connected = "eu1 eu2 ap1";
    const links = { isConnected: ({ name }: Hop) => connected.includes(name), relays: () => hops("ap1") };
    const order = hopsOf(hops("eu1 eu2"), links);
    expect(order.next().value?.name).toBe("eu1");
    connected = "ap1";
    expect([...order].map(({ name }) => name)).toEqual(["ap1", "eu2"]);
  });
});

it("the relay tag names whole regions", () => {
  const tag = formatRelayTag(["eu west", "us"]);
  expect(["eu west", "us", "eu", "u"].map((region) => offersRelay(tag, region))).toEqual([true, true, false, false]);
});

describe("relays in the directory", () => {
  function directoryOf(relay: boolean) {
    const directory = createDirectory({ self: member("us-1", "us"), relay });
    const offering = { Heartbeat: 1, Tags: { relay: "eu us" } };
    const others = ["us-2", "eu-1", "ap-1"].map((name) => member(name, name.slice(0, 2), offering));
    directory.merge([...others, member("old-1", "old", { Heartbeat: 1 })], 0);
    return directory;
  }

  it("only live servers of third regions that offer to relay are listed", () => {
    const directory = directoryOf(true);
    expect(directory.relays("eu", 0)).toMatchObject([{ name: "ap-1", region: "ap" }]);
    expect([directory.relays("old", 0), directory.relays("us", 0), directory.relays("eu", 5_000)].flat()).toEqual([]);
  });

  it("a suspect stays alive while there is a relay to its region", () => {
    const directory = directoryOf(true);
    directory.suspect("eu-1");
    expect(directory.regions(0)).toContain("eu");
    directory.suspect("ap-1");
    expect(directory.regions(0)).not.toContain("eu");
  });

  it("with relaying off, offers change nothing", () => {
    const directory = directoryOf(false);
    directory.suspect("eu-1");
    expect(directory.relays("eu", 0)).toEqual([]);
    expect(directory.regions(0)).not.toContain("eu");
  });
});
