import { stripVTControlCharacters } from "node:util";
import type { Span } from "@steppe/api-client";
import { MILLISECOND } from "@steppe/model/time";
import { expect, test } from "vitest";
import { waterfall } from "./waterfall.ts";

const HOUR_MS = 3_600_000;

/** `where` is "region/process". */
function span(Depth: number, Name: string, where: string, startMs: number, ms: number, more: Partial<Span> = {}): Span {
  const [Region = "", Process = ""] = where.split("/");
  return {
    TraceID: "4bf92f3577b34da6a3ce929d0e0e4736",
    ID: "",
    ParentID: "",
    Name,
    Detail: "",
    Region,
    Process,
    StartTime: BigInt((2 * HOUR_MS + startMs) * MILLISECOND),
    Duration: ms * MILLISECOND,
    Waiting: "",
    Error: "",
    Namespace: "default",
    JobID: "hello",
    EvalID: "bbf0fe09-2c90-c54f-d458-149c670e383c",
    AllocID: "1f6b0c2e-2c90-c54f-d458-149c670e383c",
    DeploymentID: "",
    Depth,
    ...more,
  };
}

/** The lines below the head of the table, without the account of the time. */
function drawn(spans: readonly Span[], { missing = [] as string[], verbose = false, width = 80 } = {}): string[] {
  const lines = stripVTControlCharacters(waterfall({ spans, missing, reasons: new Map() }, { width, verbose })).split(
    "\n",
  );
  return lines.slice(lines.findIndex((it) => it.startsWith("Step")) + 1).filter((it) => !/^(Time| {4}) {2}\d/.test(it));
}

/** A registration through us, with these offsets of the clocks. */
function registration({ eu = 0, worker = 0, node = 0 } = {}): Span[] {
  return [
    span(0, "jobs.register", "us/server-1", 0, 20),
    span(1, "forward", "us/server-1", 0, 20),
    span(2, "jobs.register", "eu/server-2", eu, 20),
    span(3, "evaluation", "eu/worker-1", eu + 10, 10, { Detail: "job-register" }),
    span(4, "schedule", "eu/worker-1", worker + 10, 10),
    span(4, "plan", "eu/worker-1", worker + 20, 30),
    span(4, "allocation", "eu/client-1", eu + 40, 60),
    span(5, "task", "eu/client-1", node + 40, 60, { Detail: "greet" }),
  ];
}

test("each step has its region, process, duration and bar", () => {
  expect(drawn(registration(), { width: 73 })).toEqual([
    "jobs.register            us      server-1      20ms  ████",
    " forward                 us      server-1      20ms  ████",
    "  jobs.register          eu      server-2      20ms  ████",
    "   evaluation bbf0fe09   eu      worker-1      10ms    ██",
    "    schedule             eu      worker-1      10ms    ██",
    "    plan                 eu      worker-1      30ms      ██████",
    "    allocation 1f6b0c2e  eu      client-1      60ms          ████████████",
    "     task greet          eu      client-1      60ms          ████████████",
  ]);
});

test.each([
  [{ eu: HOUR_MS, worker: HOUR_MS, node: HOUR_MS }, "server-2"],
  [{ eu: -HOUR_MS, worker: -HOUR_MS, node: -HOUR_MS }, "server-2"],
  [{ worker: HOUR_MS }, "worker-1"],
  [{ worker: -HOUR_MS }, "worker-1"],
  [{ node: -HOUR_MS }, "client-1"],
])("clocks that are off by %j move no bar, and %s is named", (offsets, process) => {
  expect(drawn(registration(offsets))).toEqual([...drawn(registration()), expect.stringContaining(process)]);
});

test("a step may follow its parent by any time, and a long pause does not squeeze the bars", () => {
  const spans = [
    span(0, "commit", "eu/a", 0, 70),
    span(1, "evaluation", "eu/b", 10_070, 90, { Detail: "node-update" }),
    span(2, "allocation", "eu/c", 10_160, 0, { Detail: "hello.a, b[0], start not recorded" }),
  ];
  expect(drawn(spans, { width: 68 })).toEqual([
    "commit                 eu      a            70ms  ███████",
    " evaluation bbf0fe09   eu      b            90ms           █████████",
    " └ triggered by node-update",
    "  allocation 1f6b0c2e  eu      c           0.0ms                   █",
    "  └ start not recorded",
    "The bars leave out 10.0s in which no step ran.",
  ]);
});

test("a failure, the innermost wait and the regions that did not answer are named", () => {
  const spans = [
    span(0, "jobs.register", "us/server-1", 0, 90_000, { Waiting: "the response" }),
    span(1, "forward", "us/server-1", 0, 1500, { Error: "no-path-to-region" }),
    span(1, "queue", "us/", 45_000, 45_000, { Waiting: "region eu" }),
  ];
  expect(drawn(spans, { missing: ["ap", "eu"], width: 55 })).toEqual([
    "jobs.register  us      server-1     1m30s  ░░░░░░░░░░░░",
    " forward       us      server-1      1.5s  ×",
    " └ failed: no-path-to-region",
    " queue         us      -            45.0s        ░░░░░░",
    " └ waiting for region eu",
    "Steps may be missing: ap, eu did not answer.",
  ]);
});

test("a failed canary has its reason, routine evaluations are hidden, and the footer accounts for all the time", () => {
  const idle = Array.from({ length: 13 }, (_, i) => [
    span(1, "evaluation", "eu/worker-1", 6000 + i * 100, 10, { Detail: "deployment-watcher" }),
    span(2, "schedule", "eu/worker-1", 6000 + i * 100, 5),
    span(2, "plan", "eu/worker-1", 6005 + i * 100, 5),
  ]);
  const spans = [
    span(0, "evaluation", "eu/worker-1", 0, 3000),
    span(1, "wait", "eu/", 0, 2900, { Detail: "for a worker" }),
    span(1, "allocation", "eu/client-1", 3000, 1500),
    span(2, "health", "eu/client-1", 4500, 20_000, { ID: "h", Error: "unhealthy" }),
    span(1, "deployment", "eu/", 3000, 30_000, { Error: "progress deadline" }),
    ...idle.flat(),
  ];
  const reasons = new Map([["h", [{ kind: "unhealthy", text: "it is sick", group: "", task: "" } as const]]]);
  const lines = (verbose: boolean) =>
    stripVTControlCharacters(waterfall({ spans, missing: [], reasons }, { width: 72, verbose })).split("\n");

  expect(lines(false)[0]).toMatch(/took 33.0s$/);
  expect(lines(false).slice(3)).toEqual([
    "evaluation bbf0fe09   eu      worker-1      3.0s  ██",
    " wait for a worker    eu      -             2.9s  ██",
    " allocation 1f6b0c2e  eu      client-1      1.5s    █",
    "  health              eu      client-1     20.0s     ×××××××××××××",
    "  └ failed: unhealthy",
    "    it is sick",
    " deployment           eu      -            30.0s    ××××××××××××××××××××",
    " └ failed: progress deadline",
    "Time  19.9s waiting for health, 8.5s waiting for the progress deadline,",
    "      2.9s waiting for a worker, 1.5s starting tasks, 230ms scheduling",
    "Use -verbose to show every step.",
  ]);
  expect(lines(true).filter((it) => it.includes("evaluation"))).toHaveLength(14);
});

test("a step whose parent is lost is noted, unless the parent is the caller's", () => {
  const lastLine = (name: string) => drawn([span(0, name, "eu/a", 0, 1, { ParentID: "00f067aa0ba902b7" })]).at(-1);
  expect(lastLine("evaluation")).toMatch(/^Steps are missing/);
  expect(lastLine("jobs.register")).toMatch(/^jobs\.register/);
});

test("of 1,000 allocations, the slowest and every other outcome are shown, and with verbose all", () => {
  const allocations = Array.from({ length: 1000 }, (_, i) => [
    span(1, "allocation", `eu/node-${i}`, 0, i, { Error: i === 500 ? "Driver Failure" : "" }),
    span(2, "task", `eu/node-${i}`, 0, i, { Error: i === 500 ? "Driver Failure" : "" }),
  ]);
  const spans = [span(0, "evaluation", "eu/worker-1", 0, 10), ...allocations.flat()];

  expect(drawn(spans).map((it) => it.replace(/ +[█×─]+$/, ""))).toEqual([
    "evaluation bbf0fe09   eu      worker-1           10ms",
    " allocation 1f6b0c2e  eu      node-500          500ms",
    "  task                eu      node-500          500ms",
    "  └ failed: Driver Failure",
    " allocation 1f6b0c2e  eu      node-998          998ms",
    "  task                eu      node-998          998ms",
    " allocation 1f6b0c2e  eu      node-999          999ms",
    "  task                eu      node-999          999ms",
    " and 997 like it      eu      997 processes    ≤997ms",
    "Use -verbose to show every step.",
  ]);
  expect(drawn(spans, { verbose: true })).toHaveLength(2002);
});

test("long names and deep traces fit 80 columns, and verbose cuts nothing", () => {
  const long = "x".repeat(40);
  const spans = Array.from({ length: 20_000 }, (_, i) => span(i, "task", `${long}/${long}`, i, 1, { Detail: long }));

  expect(drawn(spans).filter((it) => it.length > 80 || !it.includes("task x"))).toEqual([]);
  expect(drawn(spans.slice(0, 9), { verbose: true }).join()).not.toContain("…");
});

test("no text of a span reaches the terminal as an escape sequence or a line of its own", () => {
  const text = "\x1b]0;\x07\x9b\n\u202e";
  const fields = { Detail: text, JobID: text, TraceID: text };
  const spans = [
    span(0, text, `${text}/${text}`, 0, 1, { ...fields, Error: text }),
    span(1, text, `${text}/${text}`, -HOUR_MS, 1, { ...fields, Waiting: text }),
  ];
  const lines = waterfall({ spans, missing: [text], reasons: new Map() }, { width: 80, verbose: true }).split("\n");

  expect(lines).toHaveLength(10);
  expect(lines.join()).not.toMatch(/\]0;\p{Cc}|[\x9b\u202e]/u);
  expect(lines[1]).toContain("\\u001b]0;\\u0007\\u009b\\u000a\\u202e");
});
