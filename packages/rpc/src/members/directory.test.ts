import { describe, expect, it } from "vitest";
import { member } from "../testing/world.ts";
import { createDirectory, type Directory } from "./directory.ts";

const HOUR_MS = 3_600_000;

function directoryOfUs(): Directory {
  return createDirectory({ self: member("us-1.us", "us", { Incarnation: 5 }) });
}

const eu1 = (fields = {}) => member("eu-1.eu", "eu", { GrpcPort: 1, Heartbeat: 10, ...fields });
const eu2 = (fields = {}) => member("eu-2.eu", "eu", { GrpcPort: 2, Heartbeat: 10, ...fields });
const statusOf = (directory: Directory, name: string, nowMs: number) =>
  directory.members(nowMs).find((it) => it.Name === name)?.Status;
const names = (directory: Directory, nowMs: number) => directory.servers("eu", nowMs).map((it) => it.name);

describe("directory, liveness", () => {
  it("a lone server's own region is alive", () => {
    expect(directoryOfUs().regions(0)).toEqual(["us"]);
  });

  it("the regions that a member knows go into this server's tag, and not into the member's record", () => {
    const directory = directoryOfUs();
    directory.merge([eu1({ Tags: { regions: "ap=1&eu=1" } })], 0);
    expect(directory.members(0).map(({ Tags }) => Tags.regions)).toEqual(["ap=1&eu=1&us=1", undefined]);
  });

  it("a member whose heartbeat stops fails after 5 s, and its region is no longer live", () => {
    const directory = directoryOfUs();
    directory.merge([eu1()], 0);

    expect(directory.regions(4_999)).toEqual(["eu", "us"]);
    expect(directory.regions(5_000)).toEqual(["us"]);
    expect(statusOf(directory, "eu-1.eu", 5_000)).toBe("failed");
    expect(directory.servers("eu", 5_000)).toEqual([]);
    expect(directory.missing("eu", 5_000).map((it) => it.address)).toEqual(["127.0.0.1:1"]);
  });

  it("a member whose heartbeat advances stays alive", () => {
    const directory = directoryOfUs();
    for (let second = 0; second < 20; second++) directory.merge([eu1({ Heartbeat: second })], second * 1_000);

    expect(statusOf(directory, "eu-1.eu", 20_000)).toBe("alive");
  });

  it("repeated gossip of the same heartbeat does not keep a member alive", () => {
    const directory = directoryOfUs();
    for (let second = 0; second < 20; second++) directory.merge([eu1()], second * 1_000);

    expect(statusOf(directory, "eu-1.eu", 20_000)).toBe("failed");
  });

  it("another server's failed status does not override a heartbeat seen here", () => {
    const directory = directoryOfUs();
    directory.merge([eu1()], 0);
    directory.merge([eu1({ Status: "failed" })], 100);
    directory.merge([eu2({ Status: "failed" })], 100);

    expect(statusOf(directory, "eu-1.eu", 200)).toBe("alive");
    expect(statusOf(directory, "eu-2.eu", 200)).toBe("failed");
  });

  it("a failed member is alive again once its heartbeat advances", () => {
    const directory = directoryOfUs();
    directory.merge([eu1()], 0);
    directory.merge([eu1({ Heartbeat: 11 })], 60_000);

    expect(statusOf(directory, "eu-1.eu", 60_000)).toBe("alive");
  });
});

describe("directory, suspicion", () => {
  it("a server whose connection failed is tried last, and does not keep its region live", () => {
    const directory = directoryOfUs();
    directory.merge([eu1(), eu2()], 0);
    directory.suspect("eu-1.eu");

    expect(names(directory, 1)).toEqual(["eu-2.eu", "eu-1.eu"]);
    directory.suspect("eu-2.eu");
    expect(directory.regions(1)).toEqual(["us"]);
    expect(directory.servers("eu", 1).some((it) => it.alive)).toBe(false);
  });

  it("a suspect is alive again once its heartbeat advances or it responds", () => {
    const directory = directoryOfUs();
    directory.merge([eu1(), eu2()], 0);
    for (const name of ["eu-1.eu", "eu-2.eu"]) directory.suspect(name);

    directory.merge([eu1()], 1);
    expect(directory.regions(1)).toEqual(["us"]);
    directory.merge([eu1({ Heartbeat: 11 })], 2);
    expect(statusOf(directory, "eu-1.eu", 2)).toBe("alive");
    directory.heard("eu-2.eu", 2);
    expect(statusOf(directory, "eu-2.eu", 2)).toBe("alive");
  });
});

describe("directory, incarnations", () => {
  it("a newer incarnation replaces the address and heartbeat, and an older one is ignored", () => {
    const directory = directoryOfUs();
    directory.merge([eu1({ Incarnation: 2, Heartbeat: 100 })], 0);
    directory.merge([eu1({ Incarnation: 3, Heartbeat: 0, GrpcPort: 9 })], 1);
    directory.merge([eu1({ Incarnation: 2, Heartbeat: 200 })], 2);

    expect(directory.servers("eu", 2)).toEqual([{ name: "eu-1.eu", address: "127.0.0.1:9", alive: true }]);
  });

  it("a member that left stays left until it restarts, regardless of its heartbeat", () => {
    const directory = directoryOfUs();
    directory.merge([eu1()], 0);
    directory.merge([eu1({ Status: "left" })], 1);
    directory.merge([eu1({ Heartbeat: 99 })], 2);
    directory.heard("eu-1.eu", 2);

    expect(statusOf(directory, "eu-1.eu", 2)).toBe("left");
    expect([...directory.servers("eu", 2), ...directory.missing("eu", 2)]).toEqual([]);
    directory.merge([eu1({ Incarnation: 2, Heartbeat: 0 })], 3);
    expect(statusOf(directory, "eu-1.eu", 3)).toBe("alive");
  });

  it("a server supersedes its record from an earlier run whose clock was ahead", () => {
    const directory = directoryOfUs();
    directory.merge([member("us-1.us", "us", { Incarnation: 7e18, Heartbeat: 900, Status: "left" })], 0);

    expect(directory.self()).toMatchObject({ Status: "alive" });
    expect(directory.self().Incarnation).toBeGreaterThan(7e18);
  });

  it("a server ignores stale or failed copies of its own record", () => {
    const directory = directoryOfUs();
    directory.beat();
    const before = directory.self();
    directory.merge(
      [
        { ...before, Status: "failed" },
        { ...before, Heartbeat: 0 },
      ],
      0,
    );

    expect(directory.self()).toBe(before);
  });

  it("directories agree after merging the same lists in any order", () => {
    const lists = [
      [eu1({ Heartbeat: 12 }), eu2({ Incarnation: 3 })],
      [eu1({ Status: "left", Heartbeat: 11 }), eu2({ Incarnation: 2, Heartbeat: 80 })],
      [eu1({ Heartbeat: 30 }), eu2({ Incarnation: 3, Heartbeat: 14 })],
    ];
    const seen = [
      [0, 1, 2],
      [2, 1, 0],
      [1, 2, 0],
    ].map((order) => {
      const directory = directoryOfUs();
      for (const index of order) directory.merge(lists[index] ?? [], 0);
      return directory.members(1).map((it) => [it.Name, it.Status, it.Incarnation]);
    });

    expect(seen[1]).toEqual(seen[0]);
    expect(seen[2]).toEqual(seen[0]);
  });
});

describe("directory, leaving and forgetting", () => {
  it("a server that has left does not refute its own left record", () => {
    const directory = directoryOfUs();
    directory.leave();
    directory.merge([{ ...directory.self() }], 0);

    expect(directory.members(0)[0]).toMatchObject({ Name: "us-1.us", Status: "left" });
    expect(directory.servers("us", 0)).toEqual([]);
  });

  it("a failed member is listed for 72 h, and gossip does not bring it back", () => {
    const directory = directoryOfUs();
    directory.merge([eu1()], 0);

    expect(statusOf(directory, "eu-1.eu", 71 * HOUR_MS)).toBe("failed");
    directory.merge([eu1({ Status: "failed" })], 73 * HOUR_MS);
    expect(statusOf(directory, "eu-1.eu", 73 * HOUR_MS)).toBeUndefined();
    expect(directory.missing("eu", 73 * HOUR_MS)).toEqual([]);
    expect(directory.knows("eu")).toBe(true);
    directory.merge([eu1({ Heartbeat: 11 })], 74 * HOUR_MS);
    expect(statusOf(directory, "eu-1.eu", 74 * HOUR_MS)).toBe("alive");
  });
});

describe("directory, departures", () => {
  it("a departure reaches a server that has the member as alive or as left, and so does pruning", () => {
    const [sender, receiver] = [directoryOfUs(), directoryOfUs()];
    sender.merge([eu1(), eu2()], 0);
    receiver.merge([eu1({ Heartbeat: 12 }), eu2({ Status: "left" })], 0);
    sender.depart("eu-1.eu", false, 7, 0);
    sender.depart("eu-2.eu", true, 7, 0);
    receiver.merge(sender.departures(), 0);

    expect([statusOf(receiver, "eu-1.eu", 0), statusOf(receiver, "eu-2.eu", 0)]).toEqual(["left", undefined]);
    expect(receiver.departures()).toEqual(sender.departures());
  });

  it("a running server refutes its departure", () => {
    const [asked, running] = [directoryOfUs(), createDirectory({ self: eu1() })];
    asked.merge([running.self()], 0);
    asked.depart("eu-1.eu", true, 7, 0);
    running.merge(asked.departures(), 0);
    asked.merge([running.self()], 0);

    expect([statusOf(asked, "eu-1.eu", 0), asked.departures()]).toEqual(["alive", []]);
  });
});
