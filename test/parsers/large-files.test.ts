// biome-ignore-all lint/suspicious/noTemplateCurlyInString: job files have them
// Large job files, and short ones that are expensive to evaluate: each is parsed in linear time, or rejected at once.
import { createParseJob } from "@steppe/jobspec/files";
import { describe, expect, test } from "vitest";

const parse = createParseJob(
  { wallNs: () => 1_700_000_000e9 },
  { id: () => "7d2b5c1e-0000-4000-8000-000000000000", bytes: (length) => new Uint8Array(length) },
);

const meta = (expression: string) => `job "j" { meta { v = ${expression} } }`;
const tenfold = (name: string) => `[${Array(10).fill(name).join(", ")}]`;
const nested = Array.from({ length: 8 }, (_, i) => `l${i + 1} = ${tenfold(`local.l${i}`)}`).join("\n");
const locals = (more: string) => `locals {\n${more}\n}\n`;
const billion = locals(`l0 = ${tenfold('"x"')}\n${nested}`);
const numbers = locals("n = range(90000)");

describe("short files that are expensive to evaluate", () => {
  test.each([
    ["a billion items encoded as JSON", billion + meta("jsonencode(local.l8)")],
    ["a billion items encoded as YAML", billion + meta("yamlencode(local.l8)")],
    ["a billion items flattened", billion + meta("length(flatten(local.l8))")],
    ["a billion items compared", billion + meta("local.l8 == reverse(local.l8)")],
    ["a billion items deduplicated", billion + meta("length(distinct(local.l8))")],
    ["a billion items in a task's config", `${billion}job "j" { group "g" { task "t" { config { v = local.l8 } } } }`],
    ["a list search in each iteration", numbers + meta("length([for i in local.n : contains(local.n, -1)])")],
    [
      "a long text measured often",
      `${locals(`t = "${"x".repeat(500_000)}"`)}${meta("length([for i in range(90000) : length(local.t)])")}`,
    ],
    [
      "a replacement for each character",
      meta(`length(regex_replace("${"a".repeat(50_000)}", "a", "${"b".repeat(50_000)}"))`),
    ],
    [
      "the whole text for each character",
      meta(`length(regex_replace("${"a".repeat(50_000)}", "a+", "${"$0".repeat(50_000)}"))`),
    ],
    ["texts joined to gigabytes", meta(`length(join("${"x".repeat(50_000)}", [for i in range(90000) : "a"]))`)],
    ["formatted to gigabytes", meta(`length(format("${"%9999s".repeat(50_000)}", [for i in range(50000) : "a"]...))`)],
    ["failures caught one by one", `${meta("length([for i in range(90000) : can(var.x)])")}\n#${"x".repeat(900_000)}`],
  ])("%s is rejected", (_, text) => {
    expect(() => parse(text, "")).toThrow(/evaluation limit exceeded|the result is too large/);
  });

  test.each([
    ["distinct lists", "length(distinct([for i in range(20000) : [i]]))", "20000"],
    ["grouping", 'length({for i in range(90000) : "k" => i...}.k)', "90000"],
    ["a set of lists", "length(setsubtract([for i in range(20000) : [i]], [for i in range(20000) : [i + 1]]))", "1"],
    ["a chain of texts", 'length(join("", [for i in range(90000) : "ab"]))', "180000"],
  ])("%s is evaluated in linear time", (_, expression, expected) => {
    expect(parse(meta(expression), "").Meta.v).toBe(expected);
  });
});

describe("files with many items", () => {
  const many = (count: number, of: (i: number) => string) => Array.from({ length: count }, (_, i) => of(i)).join("\n");

  test("a chain of ten thousand locals is evaluated", () => {
    const text = locals(`${many(10_000, (i) => `l${i} = local.l${i + 1} + 1`)}\nl10000 = 0`) + meta("local.l0");
    expect(parse(text, "").Meta.v).toBe("10000");
  });

  test("ten thousand dynamic groups, plain groups or meta blocks are parsed", () => {
    const dynamic =
      'dynamic "group" {\n for_each = range(10000)\n labels = ["g${group.value}"]\n content { count = 2 }\n}';
    expect(parse(`job "j" {\n${dynamic}\n}`, "").TaskGroups).toHaveLength(10_000);
    expect(parse(`job "j" {\n${many(10_000, (i) => `group "g${i}" {}`)}\n}`, "").TaskGroups).toHaveLength(10_000);
    expect(Object.keys(parse(`job "j" {\n${many(10_000, (i) => `meta { k${i} = 1 }`)}\n}`, "").Meta)).toHaveLength(
      10_000,
    );
  });
});
