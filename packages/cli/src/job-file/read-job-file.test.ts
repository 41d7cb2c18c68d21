import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { readJobFile } from "./read-job-file.ts";

const folder = mkdtempSync(join(tmpdir(), "steppe-read-job-file-"));

afterAll(() => rmSync(folder, { recursive: true }));

function read(name: string, content: string | Buffer, variables: string | Buffer | null = "") {
  const [path, varFile] = [join(folder, name), join(folder, "my.vars")];
  writeFileSync(path, content);
  writeFileSync(varFile, variables ?? "");
  return readJobFile(path, {
    json: name.endsWith(".json"),
    var: [],
    "var-file": variables === null ? [] : [varFile],
    "hcl2-strict": true,
    "consul-namespace": undefined,
    "vault-namespace": undefined,
  });
}

test.each([
  ["a.nomad", '{\n  "Job": { "ID": "a" } }', "a.nomad is not in HCL, so it has no variables"],
  ["a.hcl", 'job "a" {\n\u00a0type = "batch"\n}', "a.hcl:2:1: unexpected no-break space (U+00A0); replace it with an"],
  ["a.hcl", 'job "a" {\ntype\u200b = "batch"\n}', "a.hcl:2:5: unexpected zero-width space (U+200B); delete it"],
  ["a.hcl", 'job\u3000"a" {}', "a.hcl:1:4: unexpected typographic space (U+3000)"],
  ["a.hcl", 'job "a" {}\n\x1a', "a.hcl:2:1: unexpected control character (U+001A)"],
  ["a.hcl", "job “a” {}", 'a.hcl:1:5: unexpected character "“"; replace typographic quotes'],
  ["a.hcl", '```hcl\njob "a" {}\n```', 'a.hcl:1:1: unexpected character "`"; remove the Markdown code fence'],
  ["a.json", '{"ID": "a",\n"Priority": NaN}', "a.json is not valid JSON: line 2, column 13: NaN is not a value"],
  ["a.json", '{"ID": "a",\n"Stop": False}', "a.json is not valid JSON: line 2, column 9: False is not a value"],
  [
    "a.json",
    '```json\n{"ID": "a"}\n```',
    'a.json is not valid JSON: line 1, column 1: unexpected character "`"; remove the Markdown code fence',
  ],
  ["a.json", '{\n// the ID\n"ID": "a"}', "a.json is not valid JSON: line 2, column 1: comments are not allowed"],
  ["a.json", '{"ID":\u00a0"a"}', "a.json is not valid JSON: line 1, column 7: unexpected no-break space (U+00A0)"],
  ["a.json", '{"ID": "a",\n}', 'a.json is not valid JSON: line 2, column 1: expected an item after ","'],
  [
    "a.json",
    '{"Job": {"TaskGroups": [{"Count": "n/a"}]}}',
    "a.json: json: cannot unmarshal string into Go struct field Job.TaskGroups.Count",
  ],
  ["a.json", "null", "a.json: json: cannot unmarshal null"],
])("%s with %j is rejected with the location of the error", async (name, text, message) => {
  await expect(read(name, text)).rejects.toThrow(message);
});

test("an encoding error names the job file or var-file that has it", async () => {
  const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le");

  await expect(read("a.hcl", utf16('job "a" {}'))).rejects.toThrow("a.hcl is not UTF-8 text");
  await expect(read("a.hcl", 'job "a" {}', utf16("a = 1"))).rejects.toThrow("my.vars is not UTF-8 text");
  await expect(read("a.hcl", 'job "a" {}', Buffer.from('\na = "é"', "latin1"))).rejects.toThrow(
    "my.vars is not UTF-8 text",
  );
});

test("a job file and a var-file may have comments in Windows-1252", async () => {
  const job = Buffer.from('# Zoë\nvariable "v" {}\njob "a" {\nmeta { v = var.v }\n}', "latin1");
  const { Job } = await read("a.hcl", job, Buffer.from('v = "x" # Zoë', "latin1"));

  expect(Job.Meta).toEqual({ v: "x" });
});

test.each([
  ['{"Job": {"ID": "a"}}', "json"],
  ['\ufeff{"ID": "a"}', "json"],
  ['{"job": {"a": {}}}', "hcl2"],
])("without -json, %j is read as %s", async (text, Format) => {
  expect(await read("a.nomad", text, null)).toMatchObject({ Job: { ID: "a" }, Submission: { Format } });
});

test.each(["a.json", "a.nomad"])("%s with a JSON job in Latin-1 is refused", async (name) => {
  const text = Buffer.from('{"ID": "Zoë"}', "latin1");
  await expect(read(name, text, null)).rejects.toThrow(`${name} is not UTF-8 text`);
});

test("the submission leaves out a value of the environment that a file overrides", async () => {
  vi.stubEnv("NOMAD_VAR_a", "weak");
  vi.stubEnv("NOMAD_VAR_b", "used");
  const reading = read("a.hcl", 'variable "a" {}\nvariable "b" {}\njob "a" {}', 'a = "strong"');
  const { Submission } = await reading.finally(() => vi.unstubAllEnvs());
  expect(Submission.VariableFlags).toEqual({ b: "used" });
});

test("a JSON job's ID, region and namespace are read in any case, as by the servers", async () => {
  const { Job } = await read("a.json", '{"job": {"id": "a", "region": "eu", "NAMESPACE": "prod"}}');
  expect(Job).toMatchObject({ ID: "a", Region: "eu", Namespace: "prod" });
});
