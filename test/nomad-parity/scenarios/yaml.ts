// The YAML functions of job files. Nothing is run: the results are read from a parsed job's `meta`.
import { quoted } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";
import type { Session } from "../session.ts";

const SCALARS =
  `y Y yes Yes YES yEs n N no No NO on On ON off Off OFF true True TRUE tRUE false FALSE ~ null Null NULL nULL nil
  0 -0 +1 007 0644 089 0o17 0O17 0o8 -0o7 0x1F 0X1F -0x1F 0b101 1_000 1_0.5 0x_1 1,000 1. .5 -.5 +.5 1.50 1.0 1e3 1E+3 1.5e-3 1e
  .e3 . - +. 1.2.3 12:30:45 22:22 190:20:30.15 9007199254740993 18446744073709551616 0xFFFFFFFFFFFFFFFF 1e21 .nan .NaN inf NaN
  2001-12-14 2001-1-2 2001-02-30 2000-02-29 2001-13-01 01-12-14 2001-12-14T21:59:43Z 2001-12-14t21:59:43.10-05:00
  2001-12-14T21:59:43+00:00 2001-12-14T21:59:43 2001-12-14T1:2:3Z 2001-12-14T24:00:00Z 2001-12-14T21:59Z = << a#b a:b http://a:80/b
  @a \`a %a *a &a ?a -a é 😀`.split(/\s+/);

const DOCUMENTS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(SCALARS.map((text) => [`scalar ${text}`, `- ${text}`])),
  "timestamps with spaces": "- 2001-12-14 21:59:43.10\n- 2001-12-14 21:59:43.10 -5\n- 2001-12-14 21:59:43Z",
  quoted: `["yes", 'no', "1", '~', "", '2001-12-14', 'it''s']`,
  escapes: String.raw`"\t\n\x41\u00e9\U0001F600\e\0\_\N\ \"\\"`,
  "unknown escape": String.raw`"\q"`,
  "block scalars": "a: |\n  x\n   y\n\nb: >\n  x\n  y\n\n  z\nc: |+\n  x\n\nd: >-\n  x\ne: |2\n    x\n",
  "block scalars that look like values": "a: |-\n  yes\nb: >-\n  12\nc: |\n  12\nd: |\n",
  "block scalar without a last line break": "a: |\n  x",
  "folded scalar without a last line break": "a: >+\n  x\n  y",
  "block scalar before a last comment": "a: |\n  x\n# b",
  "folded plain and quoted": "a: x\n  y\n\n  z\nb: 'x\n  y'\nc: \"x\\\n  y\"",
  "keys that look like values": "on: 1\nn: 2\n010: 3\n1.50: 4\n0x10: 5\n2001-1-2: 6\n'yes': 7",
  "null key": "~: 1",
  "list as a key": "? [a]\n: 1",
  "explicit key": "? a\n: 1\n? b",
  "special keys": "__proto__: 1\nconstructor: 2",
  "duplicate keys": "a: 1\nb: 2\na: 3",
  "duplicate keys of two spellings": "1: a\n'1': b\ntrue: c\nyes: d",
  "missing values": "a:\nb: \nc: {d, e: }\nf:\n- \n-",
  anchors: "a: &x [1, {b: &y 2}]\nc: *x\nd: *y\ne: &y 3\nf: *y",
  "many aliases": `a: &x [1]\nb: [${Array(300).fill("*x")}]`,
  "anchor inside itself": "&x [*x]",
  merge: "a: &x {b: 1, c: 2}\nd:\n  <<: *x\n  c: 3",
  "merge after a key": "a: &x {b: 1}\nd:\n  b: 2\n  <<: *x",
  "merge of a list": "a: &x {b: 1}\nc: &z {b: 2, d: 3}\ne:\n  <<: [*x, *z]",
  "two merges": "<<: {a: 1}\n<<: {b: 2}",
  "quoted merge": "'<<': {a: 1}",
  "tagged merge": "!!merge m: {a: 1}",
  "merge of a scalar": "<<: 1",
  "merge of null": "<<:",
  "tags for text": "[!!str 1, !!str yes, !!str ~, !!binary aGk=]",
  "tags for numbers": "[!!int 1_000, !!int 0b11, !!int -0x1F, !!float 1, !!int 1.5, !!int '1', !!float 1_0.5]",
  "other tags": "[!!bool yes, !!null x, !!timestamp 2001-1-2, !!map {a: 1}, !!seq [1]]",
  "unknown tag": "a: !Ref b",
  "unknown tag of a list": "a: !Join [b, c]",
  "unknown tag of quoted text": "a: !Ref 'b'",
  "wrong int": "!!int x",
  "wrong bool": "!!bool x",
  "document markers": "---\na: 1\n...\n",
  "only a marker": "---",
  "version 1.1": "%YAML 1.1\n---\n[yes, 010, 1_0]",
  "two documents": "a: 1\n---\nb: 2",
  "marker at the end": "a: 1\n---\n",
  "byte order mark": "\ufeffa: 1",
  "Windows line ends": "a: 1\r\nb: |\r\n  x\r\n  y\r\n",
  "carriage returns": "a: 1\rb: 2\r",
  comments: "# a\na: 1 # b\nc: 'd'#e\nf: [1]#g",
  "tab as indentation": "a:\n\tb: 1",
  "tab after a colon": "a:\t1",
  JSON: '{"a":1,"b":[true,null,"c"],\n"d":{"e":1.0}}',
  "trailing comma": "[a, {b: 1,},]",
  "pair in a list": "[a: 1, b]",
  "colon without a space": "{a:1, b: c:d}",
  "closing bracket at the key's indent": "a:\n  b: [\n    1\n  ]",
  "mapping on its key's line": "a: b: c",
  "uneven indentation": "a:\n    b: 1\n  c: 2",
  "unclosed list": "[1",
  // These differ: see differences.ts.
  "escaped slash": String.raw`"a\/b"`,
  empty: "",
  "only a comment": "# a\n",
  "alias as a key": "a: &x b\n*x : c",
  "unindented list items": "a: [\n1,\n2\n]",
  "unindented quoted text": "a: 'x\ny'",
};

const words = (count: number, gap = " ") => Array(count).fill("word").join(gap);

const VALUES: Readonly<Record<string, unknown>> = {
  ...Object.fromEntries(
    [null, true, 1, -1.5, 1e21, 1e-7, "", "a", "yes", [], {}].map((it) => [JSON.stringify(it), it]),
  ),
  nested: { b: [1, [2, [], [3]], { c: {}, d: [{ e: null, f: [true] }] }], a: { z: { y: "x" } }, 10: 1, 9: 2, B: 3 },
  "list of lists": [[["a"]], [{ a: [1] }, { b: { c: 1 } }]],
  escapes: ['"\\/\t\r\0\x07\x1b\x7f\x85', "é\u00a0日本\u2028\ufeff😀", " a ", "#: -"],
  lines: [
    "a\nb",
    "a\nb\n",
    "a\n\nb\n\n",
    "\n",
    "\na",
    " a\nb",
    "a \nb",
    "a\nb ",
    "a\n\tb",
    "a\r\nb",
    "a\n  b\n",
    "😀\n",
    1,
  ],
  "lines in a map": { a: "x\ny", b: { c: "x\n" }, d: ["x\n"], e: "x\n\n" },
  "lines alone": "x\ny\n",
  "long text alone": words(50),
  "long text": {
    key: words(50),
    list: [words(40, "  "), `${"x".repeat(90)} `, ` ${"é".repeat(76)} b c`, `${words(30)}\t\n`],
  },
  "long and multi-line keys": { [words(25)]: words(3), [words(30)]: [1, 2], "a\nb": { c: 1, d: 2 }, "": "" },
};

/** "refused" for an error, since the two word theirs differently. */
async function resultOf(s: Session, expression: string): Promise<unknown> {
  const { status, body } = await s.request("PUT", "/v1/jobs/parse", {
    JobHCL: `job "a" {\nmeta {\nresult = ${expression}\n}\n}`,
  });
  return status === 400 ? "refused" : body.Meta.result;
}

/** `observe` would mask a timestamp. */
const unmasked = (text: unknown) => String(text).replace(/(?<=\d)T/g, " T");

export const scenarios: Scenarios = {
  async yamldecode(s) {
    for (const [label, text] of Object.entries(DOCUMENTS)) {
      const json = await resultOf(s, `jsonencode(yamldecode(jsondecode(${quoted(JSON.stringify(text))})))`);
      s.observe(label, unmasked(json));
    }
  },

  async yamlencode(s) {
    for (const [label, value] of Object.entries(VALUES)) {
      s.observe(label, unmasked(await resultOf(s, `yamlencode(jsondecode(${quoted(JSON.stringify(value))}))`)));
    }
  },

  async jsonencode(s) {
    s.observe("escapes", await resultOf(s, String.raw`jsonencode({ "<a>" = "b & c\u2028\u007f\u0008" })`));
  },
};
