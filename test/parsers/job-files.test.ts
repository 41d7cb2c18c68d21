// biome-ignore-all lint/suspicious/noTemplateCurlyInString: job files have them
// Job files to jobs, by what /v1/jobs/parse runs. `everything.nomad.hcl` has every block and option that
// Nomad documents; the JSON beside it is what it must become, written by UPDATE=1 and read by a human.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type GivenVariables, parseJob } from "@steppe/jobspec";
import { createParseJob } from "@steppe/jobspec/files";
import { toJson } from "@steppe/model";
import type { Job } from "@steppe/proto";
import { describe, expect, test } from "vitest";

const file = (name: string) => join(import.meta.dirname, name);
const parse = createParseJob(
  { wallNs: () => 1_700_000_000e9 },
  { id: () => "7d2b5c1e-0000-4000-8000-000000000000", bytes: (length) => new Uint8Array(length) },
);
const jsonOf = (text: string, variables = ""): Record<string, unknown> =>
  JSON.parse(toJson("Job", parse(text, variables)));

/** Drops unset fields, so that the recording shows only what the file sets. */
function given(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(given);
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).filter(
    ([, item]) => item !== null && item !== "" && item !== 0 && item !== false,
  );
  return Object.fromEntries(entries.map(([key, item]) => [key, given(item)]));
}

test("a file with every block and option parses to the recorded job", () => {
  const text = readFileSync(file("everything.nomad.hcl"), "utf8");
  const job = given(jsonOf(text, "replicas = 4"));
  if (process.env.UPDATE) writeFileSync(file("everything.json"), `${JSON.stringify(job, null, 2)}\n`);
  expect(job).toEqual(JSON.parse(readFileSync(file("everything.json"), "utf8")));
});

const inTask = (body: string) =>
  (parse(`job "j" { group "g" { task "t" { driver = "d"\n${body}\n } } }`, "") as Job).TaskGroups[0]?.Tasks[0];

describe("runtime references", () => {
  test.each([
    ["${attr.kernel.name}", "${attr.kernel.name}"],
    ["a${NOMAD_PORT_http}b", "a${NOMAD_PORT_http}b"],
    ['${meta["a b"]}', '${meta["a b"]}'],
    ['${env["HOME"]}', '${env["HOME"]}'],
    ["$${kept}", "${kept}"],
    ['${upper("x")}-${node.class}', "X-${node.class}"],
  ])("%s becomes %s", (text, expected) => {
    expect(inTask(`env { X = "${text.replaceAll('\\"', '"')}" }`)?.Env).toEqual({ X: expected });
  });
});

describe("references that only a node can fill in", () => {
  test.each([
    ['"${ attr.cpu.arch }"', "${ attr.cpu.arch }"],
    [
      '"foo-${attr.network.dev-us-east1-relay-vpc.external-ip.0}"',
      "foo-${attr.network.dev-us-east1-relay-vpc.external-ip.0}",
    ],
    ['"${mixed-indexing.0[3]["FOO"].5}"', '${mixed-indexing.0[3]["FOO"].5}'],
    ["attr.cpu.arch", "${attr.cpu.arch}"],
    ['attr.driver["docker"]', '${attr.driver["docker"]}'],
    ['upper("${attr.a}")', "${ATTR.A}"],
    ["local.secrets", "${NOMAD_SECRETS_DIR}/key"],
    ['join(",", [for it in ["a"] : "${it}-${node.class}"])', "a-${node.class}"],
  ])("%s parses to %s", (expression, expected) => {
    const job = parse(`locals { secrets = "\${NOMAD_SECRETS_DIR}/key" }\njob "j" { meta { v = ${expression} } }`, "");
    expect(job.Meta.v).toBe(expected);
  });
});

describe("defaults and shorthands, as in Nomad's parser", () => {
  const jobOf = (body: string) => parse(`job "j" {\n${body}\n}`, "");

  test.each([
    [
      'attribute = "${attr.kernel.name}"\n value = "linux"',
      { LTarget: "${attr.kernel.name}", Operand: "=", RTarget: "linux" },
    ],
    ['attribute = attr.kernel.name\n regexp = "lin.*"', { LTarget: "${attr.kernel.name}", Operand: "regexp" }],
    ["distinct_hosts = true", { LTarget: "", Operand: "distinct_hosts", RTarget: "true" }],
    ["distinct_hosts = false", { Operand: "distinct_hosts", RTarget: "false" }],
    [
      'distinct_property = "${meta.rack}"\n value = 3',
      { LTarget: "${meta.rack}", Operand: "distinct_property", RTarget: "3" },
    ],
  ])("constraint { %s } gets its operand and targets", (body, expected) => {
    expect(jobOf(`constraint {\n${body}\n}`).Constraints[0]).toMatchObject(expected);
  });

  test("an affinity's operator defaults to equality", () => {
    const { Affinities } = jobOf('affinity {\n attribute = "${node.class}"\n value = "fast"\n weight = 50\n}');
    expect(Affinities).toMatchObject([{ Operand: "=", Weight: 50 }]);
  });

  test("template and vault blocks get their defaults", () => {
    const task = inTask('template {\n data = "x"\n destination = "local/x"\n}\nvault { role = "r" }');
    expect(task?.Templates[0]).toMatchObject({ ChangeMode: "restart", Perms: "0644", Splay: 5e9 });
    expect(task?.Vault).toMatchObject({ Env: true, ChangeMode: "restart", Role: "r" });
  });

  test("each task inherits the secrets of its job and group", () => {
    const secret = (name: string) => `secret "${name}" {\n provider = "nomad"\n path = "p"\n}`;
    const job = jobOf(`${secret("a")}\ngroup "g" {\n${secret("b")}\ntask "t" {\n${secret("c")}\n}\ntask "u" {}\n}`);
    const names = job.TaskGroups[0]?.Tasks.map((it) => it.Secrets.map(({ Name }) => Name));
    expect(names).toEqual([
      ["c", "b", "a"],
      ["b", "a"],
    ]);
  });

  test("an object literal in config becomes a list of one, like a block", () => {
    const config = inTask(
      'config {\n labels = { a = 1 }\n mount { type = "bind" }\n args = merge({ b = 2 })\n}',
    )?.Config;
    expect(config).toEqual({ labels: [{ a: 1 }], mount: [{ type: "bind" }], args: { b: 2 } });
  });

  test("large integers keep every digit", () => {
    const body =
      "config {\n id = 123456789012345678\n big = 1e30\n}\nenv { ID = 123456789012345678 }\nmeta { n = 1e30 }";
    const json = toJson("Job", parse(`job "j" { group "g" { task "t" {\n${body}\n} } }`, ""));
    expect(json).toContain('"Config":{"id":123456789012345678,"big":1e+30}');
    expect(json).toContain('"ID":"123456789012345678"');
    expect(json).toContain('"n":"1000000000000000000000000000000"');
  });
});

describe("dynamic blocks", () => {
  test("nested dynamic blocks with labels make one block per entry, in key order", () => {
    const text = `
      job "j" {
        dynamic "group" {
          for_each = { b = ["x"], a = ["y", "z"] }
          labels   = ["g-\${group.key}"]
          content {
            dynamic "task" {
              for_each = group.value
              labels   = [task.value]
              content {
                driver = "d-\${group.key}-\${task.key}"
              }
            }
          }
        }
      }`;
    const groups = parse(text, "").TaskGroups.map((it) => [it.Name, it.Tasks.map((t) => [t.Name, t.Driver])]);
    expect(groups).toEqual([
      [
        "g-a",
        [
          ["y", "d-a-0"],
          ["z", "d-a-1"],
        ],
      ],
      ["g-b", [["x", "d-b-0"]]],
    ]);
  });
});

describe("variables", () => {
  const withVariable = (declaration: string, assignments = "") =>
    parse(`variable "v" {\n${declaration}\n}\njob "j" { meta { v = jsonencode(var.v) } }`, assignments).Meta.v;

  test.each([
    ["type = number", 'v = "12"', "12"],
    ["type = list(string)", "v = [1, true]", '["1","true"]'],
    ["type = set(number)", "v = [2, 2, 1]", "[2,1]"],
    ["type = map(bool)", 'v = { a = "true" }', '{"a":true}'],
    [
      "type = object({ a = string, b = optional(number, 5), c = optional(string) })",
      "v = { a = 1 }",
      '{"a":"1","b":5,"c":null}',
    ],
    ["type = tuple([string, number])", 'v = [1, "2"]', '["1",2]'],
    ["type = any", "v = { x = [1] }", '{"x":[1]}'],
    ["default = 7", "", "7"],
    ["default = 7", "v = 8\nother = 9", "8"],
    ["type = set(string)", 'v = ["b", "a", "b"]', '["b","a"]'],
  ])("a variable with %s and the assignment %s is %s", (declaration, assignments, expected) => {
    expect(withVariable(declaration, assignments)).toBe(expected);
  });

  test.each([
    ["type = string", "007", "007"],
    ["type = number", "7", 7],
    ["type = bool", "true", true],
    ["type = list(string)", '["a"]', ["a"]],
    ["default = 1", "7", 7],
    ['default = ["x"]', '["y"]', ["y"]],
    ["", "[1]", "[1]"],
  ])("a variable with %s and the command-line value %s is %j", (declaration, text, expected) => {
    const file = `variable "v" {\n${declaration}\n}\njob "j" { meta { v = jsonencode(var.v) } }`;
    const variables = { files: [{ filename: "f", text: "v = null" }], texts: new Map([["v", text]]), isStrict: true };
    const { Meta } = parseJob({ text: file, filename: "j.hcl", variables }) as { Meta: { v: string } };
    expect(JSON.parse(Meta.v)).toEqual(expected);
  });

  test("in strict mode, a variable that the file does not declare is rejected", () => {
    const read = (variables: GivenVariables) => parseJob({ text: 'job "j" {}', filename: "j.hcl", variables });
    const files = [{ filename: "f.hcl", text: "a = 1" }];
    expect(() => read({ files })).not.toThrow();
    expect(() => read({ files, isStrict: true })).toThrow('f.hcl:1:1: Undefined variable "a"');
    expect(() => read({ texts: new Map([["a", "1"]]), isStrict: true })).toThrow('Undefined -var variable "a"');
  });

  test("a variables block declares each of its names with a default", () => {
    const text = 'variables {\n port = 8080\n host = "a"\n}\njob "j" { meta { v = "${var.host}:${var.port}" } }';
    expect(parse(text, "").Meta.v).toBe("a:8080");
    expect(parse(text, "port = 9").Meta.v).toBe("a:9");
  });

  test.each([
    ["type = number", "", /^input.hcl:1:1: Unset variable "v"/],
    ["type = number", 'v = "x"', /^variables.hcl:1:5: Invalid value for variable "v": expected a number, got a string/],
    ["type = list(string)", "v = 1", /expected a list, got a number/],
    ["type = object({ a = string })", "v = {}", /attribute "a" is required/],
    ["type = tuple([string])", "v = []", /expected 1 items, got 0/],
    ["type = strng", "v = 1", /^input.hcl:2:8: unknown type "strng"/],
    ["nullable = false", "v = null", /variable "v" must not be null/],
    ["typ = number", "v = 1", /^input.hcl:2:1: "typ" is not expected in a variable block/],
    [
      'validation {\n condition = var.v > 3\n error_message = "Too small: ${var.v}."\n}',
      "v = 2",
      /^input.hcl:3:14: Invalid value for variable "v": Too small: 2\./,
    ],
    ["default = 1", "v {}", /^variables.hcl:1:1: a variables file can contain only assignments/],
  ])("a variable with %s and the assignment %s is rejected with the position", (declaration, assignments, expected) => {
    expect(() => withVariable(declaration, assignments)).toThrow(expected);
  });
});

describe("invalid job files", () => {
  test.each([
    ["", 'input.hcl: "job" block not found'],
    ['job "a" {}\njob "b" {}', 'input.hcl:2:1: only one "job" block is allowed'],
    ['job "a" {\ntask "t" {\nconfig = "x"\nconfig { a = 1 }\n}\n}', "input.hcl:3:10: config: expected a map"],
    ["job {}", 'input.hcl:1:1: block "job" needs a label: job "name" { … }'],
    ['job "a" {\n  typ = "x"\n}', 'input.hcl:2:3: an option named "typ" is not expected here'],
    ['job "a" {\n  grup "x" {}\n}', 'input.hcl:2:3: blocks of type "grup" are not expected here'],
    ['job "a" {\n  group "x" {\n    count = "many"\n  }\n}', "input.hcl:3:13: count: expected a number, got a string"],
    ['job "a" {\n  update {\n    stagger = "30"\n  }\n}', undefined],
    ['job "a" {\n  update {\n    stagger = "soon"\n  }\n}', "input.hcl:3:15: stagger: expected a duration"],
    ['job "a" {\n  update {}\n  update {}\n}', 'input.hcl:3:3: only one "update" block is allowed'],
    ['job "a" {\n  group {}\n}', 'input.hcl:2:3: block "group" needs a label: group "name" { … }'],
    ['job "a" {\n  meta = { a = var.nope }\n}', 'input.hcl:2:19: the object has no attribute "nope"'],
    ['locals {\n  a = local\n}\njob "x" {}', 'input.hcl:2:7: a local cannot refer to "local" as a whole'],
    ['variables {\n  a = 1\n  a = 2\n}\njob "x" {}', 'input.hcl:3:3: "a" is set twice'],
    ['job "a" {\n  meta = { a = file("/etc/passwd") }\n}', "input.hcl:2:16: file: file system functions are disabled"],
    ['locals {\n  a = local.b\n  b = local.a\n}\njob "x" {}', 'input.hcl:2:3: local "a" depends on itself'],
    ['output "x" {}\njob "a" {}', 'input.hcl:1:1: blocks of type "output" are not expected here'],
    [
      'job "a" {\n  meta = { a = length([for a in range(90000) : [for b in range(90000) : 1]]) }\n}',
      "evaluation limit exceeded",
    ],
    [
      'job "a" {\n  meta = { a = length(concat([for a in range(90000) : range(90000)]...)) }\n}',
      "evaluation limit exceeded",
    ],
    ['job "a" {\n  dynamic "group" {\n  }\n}', 'input.hcl:2:3: a dynamic block needs "for_each"'],
  ])("%j is rejected with file, line and column", (text, expected) => {
    if (expected === undefined) expect(() => parse(text, "")).not.toThrow();
    else expect(() => parse(text, "")).toThrow(expected);
  });
});

test("a string that doubles forty times is rejected before it fills the memory", () => {
  const doubled = Array.from({ length: 40 }, (_, i) => `a${i + 1} = "\${local.a${i}}\${local.a${i}}"`).join("\n");
  expect(() => parse(`locals {\n a0 = "xx"\n${doubled}\n}\njob "j" {}`, "")).toThrow("evaluation limit exceeded");
});

describe("functions", () => {
  test.each<[expression: string, expected: unknown]>([
    ['chomp("a\\n\\n")', "a"],
    ['indent(2, "a\\nb")', "a\n  b"],
    ['strrev("abc")', "cba"],
    ['trim("  a-  ", " -")', "a"],
    ['trimprefix("v1", "v")', "1"],
    ['trimsuffix("a.tgz", ".tgz")', "a"],
    ['regex("(\\\\d+)-(\\\\d+)", "a 12-34")', ["12", "34"]],
    ['regex("(?P<year>\\\\d{4})", "in 2024")', { year: "2024" }],
    ['regexall("\\\\d", "a1b2")', ["1", "2"]],
    ['regex_replace("a1b2", "\\\\d", "<$0>")', "a<1>b<2>"],
    ['urlencode("a b/é")', "a+b%2F%C3%A9"],
    ['formatlist("%s-%d", ["a", "b"], 1)', ["a-1", "b-1"]],
    ["chunklist([1, 2, 3], 2)", [[1, 2], [3]]],
    ['compact(["", "a", null])', ["a"]],
    ['index(["a", "b"], "b")', 1],
    ["setunion([1, 2], [2, 3])", [1, 2, 3]],
    ["setintersection([1, 2], [2, 3])", [2]],
    [
      'setproduct(["a"], [1, 2])',
      [
        ["a", 1],
        ["a", 2],
      ],
    ],
    ['zipmap(["a"], [1])', { a: 1 }],
    ['csvdecode("a,b\\n1,\\"x,y\\"\\n")', [{ a: "1", b: "x,y" }]],
    ["pow(2, 10)", 1024],
    ["signum(-3)", -1],
    ['parseint("ff", 16)', 255],
    ['timeadd("2020-01-01T00:00:00Z", "90m")', "2020-01-01T01:30:00Z"],
    ["timestamp()", "2023-11-14T22:13:20Z"],
    ['sha256("")', "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"],
    ['try(var.nope, "fallback")', "fallback"],
    ["can(1 / 0)", false],
    ["uuidv4()", "7d2b5c1e-0000-4000-8000-000000000000"],
  ])("%s returns %j", (expression, expected) => {
    const job = parse(`job "j" { meta { v = jsonencode(${expression}) } }`, "");
    expect(JSON.parse(job.Meta.v ?? "")).toEqual(expected);
  });
});
