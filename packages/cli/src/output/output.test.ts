import { describe, expect, test, vi } from "vitest";
import { jobDiff } from "./diff.ts";
import { facts, table, tableOf } from "./print.ts";
import { leaseSummary, singletonDetails } from "./singleton.ts";
import { formatSpan, formatTime, formatWhen } from "./time.ts";

test("a table has columns two spaces apart, and shows <none> for empty cells", () => {
  const rows = [
    ["web", 2, undefined],
    ["db-1", 10, ""],
  ];
  expect(table(["ID", "Priority", "Class"], rows)).toBe(
    ["ID    Priority  Class", "web   2         <none>", "db-1  10        <none>"].join("\n"),
  );
});

test("hidden columns take no space", () => {
  const columns = tableOf(
    [{ name: "web", region: "eu" }],
    [
      ["Region", (it) => it.region, false],
      ["Name", (it) => it.name],
    ],
  );
  expect(columns).toBe("Name\nweb");
});

test("facts are aligned at their equals signs", () => {
  expect(
    facts([
      ["ID", "web"],
      ["Priority", 50],
    ]),
  ).toBe("ID       = web\nPriority = 50");
});

describe("times", () => {
  test.each([
    [0, "0s"],
    [59.9, "59s"],
    [200, "3m20s"],
    [3600, "1h"],
    [90_061, "1d1h"],
    [400 * 86_400, "1y1mo"],
  ])("%d seconds are shown as %s", (seconds, text) => expect(formatSpan(seconds)).toBe(text));

  test("are shown as N/A if unset", () => {
    expect([formatTime("0001-01-01T00:00:00Z"), formatTime(null), formatWhen(0)]).toEqual(["N/A", "N/A", "N/A"]);
  });

  test("are relative by default, and absolute with verbose", () => {
    vi.spyOn(Date, "now").mockReturnValue(Date.parse("2026-01-01T00:01:05Z"));
    expect(formatWhen("2026-01-01T00:00:00Z")).toBe("1m5s ago");
    expect(formatWhen(Date.parse("2026-01-01T00:00:00Z") * 1e6, true)).toBe("2026-01-01T00:00:00Z");
    vi.restoreAllMocks();
  });
});

test("a diff marks each change, and omits the fields of an added group", () => {
  const field = {
    Type: "Edited" as const,
    Name: "Image",
    Old: "a:1",
    New: "a:2",
    Annotations: ["forces create/destroy update" as const],
  };
  const config = { Type: "Edited" as const, Name: "Config", Fields: [field], Objects: [] };
  const task = { Type: "Edited" as const, Name: "server", Fields: [], Objects: [config], Annotations: [] };
  const added = {
    Type: "Added" as const,
    Name: "db",
    Fields: [{ ...field, Type: "Added" as const }],
    Objects: [],
    Tasks: [],
    Updates: { create: 2 },
  };
  const web = { Type: "Edited" as const, Name: "web", Fields: [], Objects: [], Tasks: [task], Updates: {} };
  const text = jobDiff({ Type: "Edited" as const, ID: "j", Fields: [], Objects: [], TaskGroups: [web, added] }, false);
  expect(text.split("\n")).toEqual([
    '+/- Job: "j"',
    '+/- Task Group: "web"',
    '  +/- Task: "server"',
    "    +/- Config {",
    '      +/- Image: "a:1" => "a:2" (forces create/destroy update)',
    "        }",
    '+   Task Group: "db" (2 create)',
  ]);
});

test("a singleton without a holder shows its last holder and its missed launches", () => {
  const [From, To] = [BigInt(Date.UTC(2026, 0, 1, 2) * 1e6), BigInt(Date.UTC(2026, 0, 1, 4) * 1e6)];
  const Missed = [
    { From, To: From, Reason: "stopped" as const, UnstartedIn: 0 },
    { From, To, Reason: "no holder" as const, UnstartedIn: 0 },
  ];
  const lease = {
    Status: "free" as const,
    Holder: "eu",
    Epoch: 7,
    Reason: "no majority",
    Since: 0n,
    Voters: null,
    Missed,
  };
  expect(leaseSummary(lease)).toBe("no holder");
  expect(singletonDetails(lease)).toContain("Last Holder = eu");
  expect(singletonDetails(lease)).toMatch(/\n\S+T02:00:00Z +stopped\n\S+T02:00:00Z to \S+T04:00:00Z +no holder$/);
});
