// Files as the two commands read them. Nothing is run.
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { Scenarios } from "../scenario.ts";

const OWN = { ownCommand: true } as const;
const PATTERNS = "* ** **/* **/*.txt *.{txt,conf} {a.txt,sub/*} ?.txt [a-b].* [^a].* */*/* sub/../a.* .* a**t".split(
  " ",
);

export const scenarios: Scenarios = {
  async "file-functions"(s) {
    const folder = join(s.system.folder, "file-functions");
    for (const name of ["a.txt", "b.conf", ".hidden", "sub/c.txt", "sub/.d/e.txt", "../linked/f.txt"]) {
      mkdirSync(dirname(join(folder, "conf", name)), { recursive: true });
      writeFileSync(join(folder, "conf", name), name);
    }
    symlinkSync("../linked", join(folder, "conf/link"));
    // Relative to the working directory, and not to the job file's directory.
    const conf = relative(".", join(folder, "conf"));
    const path = join(folder, "jobs/1/2/3/4/5/6/7/8/9/a.hcl");
    mkdirSync(dirname(path), { recursive: true });
    const results = [
      `file = file("${conf}/a.txt")`,
      `base64 = filebase64("${conf}/a.txt")`,
      `exists = fileexists("${conf}/a.txt")`,
      `absolute = abspath("${conf}")`,
      `missing = try(file("${conf}/none"), "default")`,
      ...PATTERNS.map((it) => `"${it}" = join(" ", fileset("${conf}", "${it}"))`),
    ];
    writeFileSync(path, `job "a" {\nmeta = {\n${results.join("\n")}\n}\n}`);
    s.observe("results", JSON.parse(await s.command(["job", "run", "-output", path], OWN)).Job.Meta);
  },

  async "saved-files"(s) {
    const stdin = '{"Job": {"ID": "a", "TaskGroups": [{"Count": "n/a"}]}}';
    s.observe("text as a count", (await s.attempt("job run -json -output -", { stdin, ...OWN })).code);
    const path = join(s.system.folder, "saved-agent.json");
    const names = '"name": "my node", "datacenter": "New York", "data_dir": "/var/empty"';
    writeFileSync(path, `{${names}, "client": {"enabled": true, "servers": ["127.0.0.1",],},}`);
    s.observe("spaces and trailing commas", (await s.attempt(["config", "validate", path], OWN)).code);
  },
};
