// The expected values are the output of Go's text/template for the same template and data.
import { expect, test } from "vitest";
import { GoMap, parseTemplate, STRING, TemplateError, type TemplateOptions } from "./index.ts";

const map = (entries: Record<string, unknown>) => new Map(Object.entries(entries));
const data = map({
  text: "text",
  empty: "",
  whole: 3n,
  float: 2.5,
  large: 123456789.5,
  small: 0.00001,
  yes: true,
  list: ["a", "b", "c"],
  none: [],
  map: map({ b: "two", a: 1n }),
  nested: map({ list: [map({ key: "value" })] }),
});
const render = (source: string, options: TemplateOptions = {}) => parseTemplate(source, options).render(data);

test.each([
  ["plain }} text", "plain }} text"],
  ["a {{- 1 -}} b", "a1b"],
  ["a\n  {{- /* comment */ -}}\n b", "ab"],
  ["{{-3}}", "-3"],
  ['{{ "quoted }} inside" }}', "quoted }} inside"],
  ['{{ "\\t\\"\\u00fc\\x41" }}{{ `raw\\n` }}', '\t"üAraw\\n'],
  ["{{ 'a' }} {{ 0x1F }} {{ 1e3 }} {{ -5 }} {{ 1_000 }} {{ 017 }}", "97 31 1000 -5 1000 15"],
])("text and constants: %s", (source, expected) => {
  expect(render(source)).toBe(expected);
});

test.each([
  ["{{ .text }} {{ .missing }}", "text <no value>"],
  ["{{ .map }} {{ .list }} {{ .map.a }} {{ (index .nested.list 0).key }}", "map[a:1 b:two] [a b c] 1 value"],
  ["{{ .float }} {{ .large }} {{ .small }} {{ .yes }}", "2.5 1.234567895e+08 1e-05 true"],
  ["{{ $x := .map }}{{ $x.a }}{{ $.text }}", "1text"],
  ["{{ $x := 1 }}{{ if true }}{{ $x = 2 }}{{ end }}{{ $x }}", "2"],
  ["{{ $x := 1 }}{{ if true }}{{ $x := 2 }}{{ end }}{{ $x }}", "1"],
])("values and variables: %s", (source, expected) => {
  expect(render(source)).toBe(expected);
});

test.each([
  ["{{ if .empty }}a{{ else if .text }}b{{ else }}c{{ end }}", "b"],
  ["{{ with .map }}{{ .a }}{{ $.text }}{{ end }}{{ with .missing }}x{{ else }}y{{ end }}", "1texty"],
  ["{{ range $i, $x := .list }}{{ if $i }},{{ end }}{{ $i }}:{{ $x }}{{ end }}", "0:a,1:b,2:c"],
  ["{{ range $k, $v := .map }}{{ $k }}={{ $v }};{{ end }}", "a=1;b=two;"],
  ["{{ range .none }}x{{ else }}none{{ end }}{{ range .missing }}x{{ else }}none{{ end }}", "nonenone"],
  ['{{ range .list }}{{ if eq . "b" }}{{ continue }}{{ end }}{{ . }}{{ end }}', "ac"],
  ['{{ range .list }}{{ if eq . "b" }}{{ break }}{{ end }}{{ . }}{{ end }}', "a"],
  ['{{ define "t" }}<{{ . }}>{{ end }}{{ template "t" .text }}{{ template "t" }}', "<text><<no value>>"],
  ['{{ block "b" .text }}[{{ . }}]{{ end }}', "[text]"],
])("control flow: %s", (source, expected) => {
  expect(render(source)).toBe(expected);
});

test.each([
  ["{{ and .text .whole }} {{ or .empty .text }} {{ not .empty }} {{ and 1 0 2 }}", "3 text true 0"],
  ['{{ eq .text "x" "text" }} {{ lt 1 2 }} {{ ge "a" "b" }} {{ ne .missing "x" }}', "true true false true"],
  ['{{ len "ü" }} {{ len .list }} {{ index .map "b" }} {{ slice .text 1 2 }} {{ slice .list 1 }}', "2 3 two e [b c]"],
  ['{{ .text | printf "%s-%s" "a" | len }}', "6"],
  ['{{ print 1 2 "a" "b" 3 }}|{{ println "a" 1 }}', "1 2ab3|a 1\n"],
  [`{{ html "<a href='x'>&" }}`, "&lt;a href=&#39;x&#39;&gt;&amp;"],
  [`{{ js "it's <b>" }} {{ urlquery "a b&c/ü!*'()" }}`, "it\\'s \\u003Cb\\u003E a+b%26c%2F%C3%BC%21%2A%27%28%29"],
])("functions: %s", (source, expected) => {
  expect(render(source)).toBe(expected);
});

test.each([
  ['"%s-%d-%v-%q-%x" .text .whole .float .text .text', 'text-3-2.5-"text"-74657874'],
  ['"%05d|%-5d|%5d|%+d|%*d" 3 3 3 3 4 3', "00003|3    |    3|+3|   3"],
  ['"%.2f|%8.3f|%e|%g|%03.0f" .float .float .float .float 7.5', "2.50|   2.500|2.500000e+00|2.5|008"],
  ['"%5s|%-5s|%.2s|%%" "ab" "ab" "abc"', "   ab|ab   |ab|%"],
  ['"%#x %X %o %b %c %U" 255 255 8 5 65 65', "0xff FF 10 101 A U+0041"],
  ['"%d %s" .text .whole', "%!d(string=text) %!s(int=3)"],
  ['"%s %s" .text', "text %!s(MISSING)"],
  ['"%s" .text .whole', "text%!(EXTRA int=3)"],
])("printf %s", (args, expected) => {
  expect(render(`{{ printf ${args} }}`)).toBe(expected);
});

test.each([
  ["a\n{{ nosuch }}", 'line 2: function "nosuch" not defined'],
  ["{{ $nope }}", 'undefined variable "$nope"'],
  ["{{ if .text }}x", "{{if}} without {{end}}"],
  ["x{{ end }}", "unexpected {{end}}"],
  ["{{ .text", "unclosed action"],
  ["{{ /* x }}", 'unexpected "/" in action'],
  ["{{ break }}", "{{break}} outside {{range}}"],
  ["{{ if }}x{{ end }}", "missing value for if"],
  ["{{ nil }}", "nil is not a command"],
  ["{{ eq 1 1.5 }}", "error calling eq: incompatible types for comparison"],
  ["{{ index .list 9 }}", "index out of range: 9"],
  ["{{ .text.x }}", "can't evaluate field x in string"],
  ['{{ template "none" }}', 'template "none" not defined'],
])("the invalid template %j fails with its reason", (source, expected) => {
  expect(() => render(source)).toThrow(TemplateError);
  expect(() => render(source)).toThrow(expected);
});

test("options set other delimiters, add functions, and make missing keys errors", () => {
  const upper = (text: unknown) => String(text).toUpperCase();
  expect(render("[[ .text | upper ]] {{ }}", { leftDelimiter: "[[", rightDelimiter: "]]", functions: { upper } })).toBe(
    "TEXT {{ }}",
  );
  expect(() => render("{{ .missing }}", { failsOnMissingKey: true })).toThrow('map has no entry for key "missing"');
});

test("a template reaches own fields and declared methods, but no inherited properties", () => {
  const item = { Name: "a", [STRING]: () => "shown" };
  const items = new GoMap([["a", item]], { methods: { Keys: () => ["a"] }, zero: "" });
  const shown = (source: string) => parseTemplate(source).render({ items, item });
  expect(shown("{{ .item }} {{ .item.Name }} {{ .items.Keys }} {{ .items.a }}[{{ .items.zz }}]")).toBe(
    "shown a [a] shown[]",
  );
  for (const name of ["constructor", "__proto__", "toString"]) {
    expect(() => shown(`{{ .item.${name} }}`), name).toThrow("can't evaluate field");
  }
});

test.each([
  ["a loop within loops", "{{ range 9999 }}{{ range 9999 }}{{ end }}{{ end }}", "template exceeded 1,000,000 steps"],
  [
    "a template that calls itself",
    '{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}',
    "more than 200 levels deep",
  ],
  [
    "text that doubles",
    '{{ $x := "0123456789" }}{{ range 60 }}{{ $x = printf "%s%s" $x $x }}{{ end }}',
    "template produced more than 16 MiB of text",
  ],
])("a runaway template is stopped at a limit: %s", (_, source, expected) => {
  expect(() => render(source)).toThrow(expected);
});
