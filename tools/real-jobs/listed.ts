// Recognizes the differences of the compatibility page that show in a task's record.
import type { Mismatch } from "../../test/nomad-parity/compare.ts";
import { INTENDED } from "../../test/nomad-parity/differences.ts";
import type { TaskRecord } from "./recorder.ts";

type Shows = (mismatch: Mismatch, steppe: TaskRecord, nomad: TaskRecord) => boolean;

/** By their subject on the page. */
const LISTED: Readonly<Record<string, Shows>> = {
  "`NOMAD_CPU_CORES` of a task without reserved cores": (it) =>
    it.path === "/env/NOMAD_CPU_CORES" && it.steppe === "" && it.nomad === " ",
  "`NOMAD_PARENT_CGROUP`": (it) => it.path === "/env/NOMAD_PARENT_CGROUP" && it.steppe === "steppe",
  "`PWD` of a `raw_exec` task": (it, { cwd }) => it.path === "/env/PWD" && it.steppe === cwd,
  "`HOME`, `USER` and `LOGNAME` of a `raw_exec` task with a `user`": (it, steppe) =>
    /^\/env\/(HOME|USER|LOGNAME)$/.test(it.path) && steppe.driver === "raw_exec" && steppe.hasUser,
  "the agent's variables in a task": (it, steppe) =>
    it.path.startsWith("/env/XDG_") && it.steppe === undefined && (steppe.hasUser || steppe.driver === "exec"),
  "`memory_max` and `NOMAD_MEMORY_MAX_LIMIT`": (it) =>
    it.path === "/env/NOMAD_MEMORY_MAX_LIMIT" && it.nomad === undefined,
  "the variables of a port or meta key whose name has a dash or a dot": (it, _, { env }) =>
    it.nomad === undefined &&
    Object.entries(env).some(([name, value]) => it.path === `/env/${name.replace(/\W/g, "_")}` && it.steppe === value),
  "a value of `env` or `meta` that refers to another one of its block": (it, { env }) =>
    it.path.startsWith("/env/") &&
    typeof it.nomad === "string" &&
    it.nomad.replace(/\$\{(\w+)\}/g, (written, name) =>
      name.startsWith("NOMAD_") ? written : (env[name] ?? written),
    ) === it.steppe,
  "a port in a task's own `network` block": (it, _, { env }) => {
    const [, label] = /^\/env\/NOMAD_(?:ALLOC_PORT|HOST_IP|HOST_ADDR)_(.+)$/.exec(it.path) ?? [];
    return it.nomad === undefined && `NOMAD_ADDR_${label?.replaceAll("-", "_")}` in env;
  },
  "the identity files of a `raw_exec` task without a `user`": (it, { driver, hasUser }) =>
    /^\/files\/secrets\/nomad_[^/]+\/mode$/.test(it.path) && it.steppe === "600" && driver === "raw_exec" && !hasUser,
};

const subjects = new Set(Object.values(INTENDED).flatMap((rows) => rows.map((it) => it.subject)));
for (const subject of Object.keys(LISTED)) if (!subjects.has(subject)) throw new Error(`no longer listed: ${subject}`);

/** The subject under which the page lists this; undefined if it does not. */
export function listedAs(...seen: Parameters<Shows>): string | undefined {
  return Object.entries(LISTED).find(([, shows]) => shows(...seen))?.[0];
}
