import { anyCodePoint } from "@steppe/model/internal";
import { runs } from "@steppe/runtime/internal";
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ChaosResult, ExpectationResult, FaultRecord, RegionSample } from "../schema/result.ts";
import { formatTime } from "./format.ts";
import { renderJunit } from "./junit.ts";
import { renderPage } from "./page.ts";
import { busyRun, detailsSaying, ledgerWith, probeWith, resultSaying, resultWith } from "./testing/results.ts";

type Fields = Partial<ChaosResult>;
type Claim = [text: string, whenTrue: Fields, whenFalse: Fields];

const expectation = (status: ExpectationResult["status"], count = 0): Fields => {
  const violations = Array.from({ length: count }, () => ({ atMs: 1000, endMs: 7000, text: "down" }));
  return {
    expectations: [{ kind: "check", id: "check/end/1", name: "no outage", status, observed: "seen", violations }],
  };
};
const faults = (fields: Partial<FaultRecord> = {}, length = 1): Fields => ({
  faults: Array.from({ length }, () => ({ text: "crash eu", startMs: 1000, ...fields })),
});
const region = (fields: Partial<RegionSample> = {}): Fields => ({
  regions: [{ name: "eu", samples: [{ atMs: 0, leader: "eu/server-1", allocations: 2, ...fields }] }],
});
const outages = (...periods: [number, number][]): Fields => ({ probes: [probeWith(periods)] });
const probedUntil = (ms: number): Fields => ({ probes: [{ ...probeWith([], ms), availability: 1 }] });
const [HELD, VIOLATED, UNCHECKED] = [expectation("held"), expectation("violated", 1), expectation("unchecked")];

test.each<Claim>([
  ["Passed", {}, { verdict: "interrupted", ...HELD }],
  ["Violated", { verdict: "violated" }, { verdict: "error", ...VIOLATED }],
  ["Could not run", { verdict: "error" }, { verdict: "violated" }],
  ["Interrupted", { verdict: "interrupted" }, { verdict: "error" }],
  ["no such job", { error: "no such job" }, {}],
  ["Expectations: 1 held", HELD, UNCHECKED],
  ["Expectations: 1 violated", VIOLATED, UNCHECKED],
  ["Expectations: 1 unchecked", UNCHECKED, HELD],
  ["No expectation was checked", {}, HELD],
  ["1s to 7s: down", VIOLATED, HELD],
  [" more<", expectation("violated", 4), expectation("violated", 3)],
  ['aria-label="The cycle of dependencies"', resultSaying("x"), VIOLATED],
  [
    "<td>wal</td><td>flipped",
    faults({ damage: [{ machine: "eu", path: "wal", effect: "flipped", bytes: 1 }] }),
    faults(),
  ],
  [
    "own lost and changed files",
    faults({ damage: [{ machine: "eu", path: "db", effect: "flipped", bytes: 1, isOfSteppe: true }] }),
    faults({ damage: [{ machine: "eu", path: "db", effect: "flipped", bytes: 1 }] }),
  ],
  ["seed", { seed: 0 }, {}],
  ["The run ended before the test began.", { durationMs: 0 }, { verdict: "error" }],
  ["No probe results were recorded.", {}, outages()],
  ["Outages", outages([1000, 2000]), outages()],
  ["1s to 2s: failing", outages([1000, 2000]), outages()],
  ["0s to 10s: passing", outages(), probedUntil(2000)],
  ["2.01s to 10s: unknown", probedUntil(2000), outages()],
  ["<td>100%", outages(), { probes: [{ ...probeWith([]), availability: 0.999_999 }] }],
  ["<td>unknown", probedUntil(0), outages()],
  ["10 of 100", outages([1000, 2000]), outages()],
  ["latency, 0 to 8ms", outages(), outages([0, 10_000])],
  ["still failing at the end", outages([9000, 10_000]), outages([8000, 9000])],
  ["at least 1s", outages([9000, 10_000]), outages([8000, 9000])],
  ["<td>crash eu", { ...faults(), ...outages([3000, 4000]) }, { ...faults({ endMs: 2000 }), ...outages([3000, 4000]) }],
  ["<td>none", { ...faults(), ...outages([100, 200]) }, { ...faults(), ...outages([900, 2000]) }],
  ["No fault was injected.", {}, faults()],
  ["the end of the run", faults(), faults({ endMs: 2000 })],
  ["the end of the run", faults(), faults({ error: "refused" })],
  ["Failed: ", faults({ error: "refused" }), faults()],
  ["crash eu (failed)", faults({ error: "refused" }), faults()],
  ["other steps", faults({}, 13), faults({ region: "eu" }, 13)],
  [" steps</summary>", faults({}, 16), faults({}, 15)],
  ["0s to 10s: server-1", region(), region({ atMs: 1000 })],
  ["0s to 1s: unknown", region({ atMs: 1000 }), region()],
  [": unknown", region({ leader: "unknown" }), region({ atMs: 3 })],
  ["no leader", region({ leader: "none" }), region({ leader: "unknown" })],
  ["0s to 10s: 0", region({ allocations: 0 }), region({ allocations: "unknown" })],
  ["0s to 10s: unknown", region({ allocations: "unknown" }), region({ allocations: 0 })],
  ["Acknowledged writes were not checked.", {}, { ledger: ledgerWith() }],
  ['"violated">2<', { ledger: ledgerWith({ lost: 2 }) }, { ledger: ledgerWith({ unchecked: 2 }) }],
  ["Unchecked writes could not be verified.", { ledger: ledgerWith({ unchecked: 1 }) }, { ledger: ledgerWith() }],
  ["s directory, run", {}, { scenario: "" }],
  ["No logs were saved.", {}, { logs: [{ name: "a", path: "logs/a.log" }] }],
])("the page says %j only when it is true", (text, whenTrue, whenFalse) => {
  expect(renderPage(resultWith(whenTrue))).toContain(text);
  expect(renderPage(resultWith(whenFalse))).not.toContain(text);
});

test.each<Claim>([
  ['tests="2" failures="0" errors="0" skipped="0"', HELD, UNCHECKED],
  ['failures="1" errors="0"', { verdict: "violated", ...VIOLATED }, HELD],
  ['message="seen">1s to 7s: down</failure>', VIOLATED, UNCHECKED],
  ["<skipped", UNCHECKED, HELD],
  ['errors="1"', { verdict: "error" }, { verdict: "violated" }],
  ['<error type="error" message="a">a&#10;b<', { verdict: "error", error: "a\nb" }, {}],
  ['<error type="interrupted"', { verdict: "interrupted", ...HELD }, HELD],
  ['name="seed"', { seed: 0 }, {}],
])("JUnit says %j only when it is true", (text, whenTrue, whenFalse) => {
  expect(renderJunit(resultWith(whenTrue))).toContain(text);
  expect(renderJunit(resultWith(whenFalse))).not.toContain(text);
});

test("violated expectations come first, before the timeline", () => {
  expect(renderPage(resultSaying("a"))).toMatch(/✗ violated.*\? unchecked.*✓ held.*Timeline/s);
});

test.each([
  ["HTML", (result: ChaosResult) => renderPage(result, detailsSaying(result.name))],
  ["XML", renderJunit],
])("no text changes the structure of the %s, or adds a character that XML forbids", (_, render) => {
  const structure = (source: string) => source.replace(/&#\d+;|[^<>"'&]/g, "");
  const plain = structure(render(resultSaying("a")));
  const awkward = fc.constantFrom(
    "]]>",
    "</script>",
    "<!--",
    '"',
    "'",
    "&amp;",
    "\0",
    "\x1b",
    "\ud800",
    "\udfff",
    "\uffff",
  );
  const texts = fc.string({ unit: fc.oneof(awkward, fc.string({ unit: anyCodePoint })) });
  fc.assert(
    fc.property(texts, (text) => {
      const source = render(resultSaying(text));
      expect(structure(source)).toBe(plain);
      expect(source).not.toMatch(/[^\n -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u);
    }),
    { numRuns: runs(30) },
  );
});

test("times carry over when they are rounded", () => {
  const times = [0, 0.42, 12.4, 999.7, 1250, 59_999, 3_600_100];
  expect(times.map(formatTime)).toEqual(["0s", "0.42ms", "12ms", "1s", "1.25s", "1m", "60m0.1s"]);
});

test("the page lists every lost value, and keeps reads, writes and instances apart", () => {
  const page = renderPage(...busyRun(14_300));
  const listed = page.slice(page.indexOf("<h2>Lost values")).match(/r0a1b2cv\d+/g);
  expect(new Set(listed).size).toBe(1_200);
  expect(page).toContain("1200 lost of 10.77.0.2:80 in eu");
  for (const kind of ["writes", "reads"])
    for (const lane of [": latency, 1ms to 10s", ": per second", " on 10.77.4.2:80 in eu"])
      expect(page).toContain(kind + lane);
  expect(page).toContain("1,300 errors of eu#0");
});

test("the sections about Steppe's own servers come last", () => {
  const page = renderPage(resultSaying("a"), detailsSaying("a")).replaceAll("&#39;", "'");
  const titles = (tag: string) => [...page.matchAll(new RegExp(`([^>]*)</${tag}>`, "g"))].map(([, it]) => it);
  expect(titles("h3").slice(-4)).toEqual(["Compose containers", "Tasks", "Log lines", "Steppe's own servers in a"]);
  expect(titles("h2").at(-1)).toBe("Writes to Steppe's own state");
});
