// Finds the job files in somebody's repository, and parses them without their author's var-files.
import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Answer, call, type Json } from "../../test/support/api.ts";

const JOB_FILE = /\.(nomad|hcl|job)$/;

export function jobFilesIn(folder: string): string[] {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && JOB_FILE.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name));
  return files.filter((file) => /^\s*job\s+"?[^"\n]+"?\s*\{/m.test(readFileSync(file, "utf8"))).sort();
}

/** The API has no `file()`, so calls that name a file of the repository are replaced by its text. */
export function readWithFiles(path: string, repository: string): string {
  const isInside = (it: string) => existsSync(it) && realpathSync(it).startsWith(`${realpathSync(repository)}/`);
  return readFileSync(path, "utf8").replace(/\bfile\("([^"$]+)"\)/g, (call, name: string) => {
    const found = [dirname(path), repository].map((it) => join(it, name)).find(isInside);
    return found === undefined ? call : JSON.stringify(readFileSync(found, "utf8")).replace(/([$%])\{/g, "$1$1{");
  });
}

/** Variables that its author gives on the command line get some text: a path, a list of one, or a word. */
export async function parse(http: string, JobHCL: string): Promise<Answer<Json> & { readonly Variables: string }> {
  const given = new Map<string, string>();
  for (;;) {
    const Variables = [...given].map(([name, value]) => `${name} = ${value}\n`).join("");
    const parsed = await call("POST", `${http}/v1/jobs/parse`, { JobHCL, Variables, Canonicalize: true });
    const [, unset] = /Unset variable "([^"]+)"/.exec(parsed.text) ?? [];
    const [, list] = /Invalid value for variable "([^"]+)": expected a list/.exec(parsed.text) ?? [];
    const name = unset ?? list ?? "";
    const word = `${/dir|path/.test(name) ? "/" : ""}some-${name.replaceAll("_", "-")}`;
    const value = list === undefined ? `"${word}"` : `["${word}"]`;
    if (parsed.status === 200 || name === "" || given.get(name) === value) return { ...parsed, Variables };
    given.set(name, value);
  }
}
