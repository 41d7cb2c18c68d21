// Our own parsers on valid texts with random edits: each text is read, or refused by the parser's own kind of error.
import { readFileSync } from "node:fs";
import { parseRules } from "@steppe/access";
import { parseJob } from "@steppe/jobspec";
import { compileFilter, SteppeError } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { parseTemplate, TemplateError } from "@steppe/template";
import fc from "fast-check";
import { expect, test } from "vitest";
import { FUZZ_RUNS } from "../support/seed.ts";

const example = (name: string) => readFileSync(new URL(`../../examples/${name}.nomad.hcl`, import.meta.url), "utf8");
const isInvalid = (error: unknown) => error instanceof SteppeError && error.code === "invalid";

const PARSERS = [
  {
    name: "HCL",
    read: (text: string) => parseJob({ text, filename: "job.hcl" }),
    isRefusal: isInvalid,
    samples: [
      ...["multiregion", "jobs/template", "jobs/volume"].map(example),
      `variable "names" {
         type    = list(string)
         default = ["a", "b"]
       }
       locals { counts = { for i, name in var.names : name => i * 2 + 1 if name != "" } }
       job "web" {
         meta = { all = "%{ for name in var.names }\${upper(name)}%{ endfor }", first = format("%3s", var.names[0]) }
         dynamic "group" {
           for_each = local.counts
           labels   = [group.key]
           content { count = group.value > 1 ? max(1, 4 / 2) : length(substr("abc", 0, -1)) }
         }
       }`,
    ],
  },
  {
    name: "templates",
    read: (text: string) => parseTemplate(text).render({ Name: "web", Ports: [80n, 443n], Meta: { a: "b" } }),
    isRefusal: (error: unknown) => error instanceof TemplateError,
    samples: [
      `{{- range $i, $p := .Ports }}{{ if and (gt $p 80) (not $i) }}{{ break }}{{ else }}{{ $p | printf "%05d" }}{{ end }}{{ end -}}`,
      `{{ define "t" }}{{ .a }}{{ end }}{{/* c */}}{{ with $m := .Meta }}{{ template "t" $m }}{{ index $.Ports 0 }}{{ end }}`,
      `{{ slice .Name 1 2 | html }} {{ len \`raw\` }} {{ print 'x' 0x1f 1.5e3 "\\u00e9\\n" true }}`,
    ],
  },
  {
    name: "filters",
    read: (text: string) => compileFilter(text, { message: "Job" })(mockJob()),
    isRefusal: isInvalid,
    samples: [
      `ID == "web" and not (Priority != 50 or "dc1" in Datacenters)`,
      `Name matches "^w(e|b)+$" or Meta["owner"] is not empty and Datacenters not contains \`eu\``,
    ],
  },
  {
    name: "policies",
    read: (text: string) => parseRules(text, { strict: true }),
    isRefusal: isInvalid,
    samples: [
      `namespace "a*" {
         capabilities = ["submit-job"]
         variables { path "x/*" { capabilities = ["read", "list"] } }
       }
       host_volume "data" { policy = "write" }
       node { policy = "read" }`,
      `{ "namespace": { "default": { "policy": "deny" } }, "agent": [{ "policy": "read" }] }`,
    ],
  },
];

const tokensOf = (text: string): string[] => text.match(/\w+|\s+|./gs) ?? [];
const AWKWARD = ["", "\\", "\0", "\r", "é", "\ud83d", "-1", "1e999", "9".repeat(30), "null", "nil", "constructor"];

/** One of the samples, with a few tokens inserted, replaced or deleted. */
function edited(samples: readonly string[]): fc.Arbitrary<string> {
  const token = fc.constantFrom(...new Set([...AWKWARD, ...samples.flatMap(tokensOf)]));
  const edits = fc.array(fc.tuple(fc.noBias(fc.nat()), fc.nat(2), token), { minLength: 1, maxLength: 3 });
  return fc.tuple(fc.constantFrom(...samples.map(tokensOf)), edits).map(([sample, chosen]) => {
    const tokens = [...sample];
    for (const [at, deleted, inserted] of chosen) tokens.splice(at % tokens.length, deleted, inserted);
    return tokens.join("");
  });
}

test.each(PARSERS)("$name: an edited text parses, or gives a parse error", ({ read, isRefusal, samples }) => {
  for (const sample of samples) read(sample);
  const isReadOrRefused = fc.property(edited(samples), (text) => {
    try {
      read(text);
    } catch (error) {
      expect(error).toSatisfy(isRefusal);
    }
  });
  fc.assert(isReadOrRefused, { numRuns: FUZZ_RUNS });
});
