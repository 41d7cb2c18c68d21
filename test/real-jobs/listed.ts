// Recognizes the differences of the compatibility page that show in a task's record.
import type { Mismatch } from "../parity/compare.ts";
import { INTENDED } from "../parity/differences.ts";
import type { TaskRecord } from "./recorder.ts";

type Shows = (mismatch: Mismatch, steppe: TaskRecord, nomad: TaskRecord) => boolean;

/** By their subject on the page. */
const LISTED: Readonly<Record<string, Shows>> = {
  "`NOMAD_CPU_CORES` of a task without reserved cores": (it) =>
    it.path === "/env/NOMAD_CPU_CORES" && it.steppe === "" && it.nomad === " ",
  "`NOMAD_PARENT_CGROUP`": (it) => it.path === "/env/NOMAD_PARENT_CGROUP" && it.steppe === "steppe",
  "`PWD` of a `raw_exec` task": (it, { cwd }) => it.path === "/env/PWD" && it.steppe === cwd,
  "the variables of a port or meta key whose name has a dash or a dot": (it, _, { env }) =>
    it.nomad === undefined &&
    Object.entries(env).some(([name, value]) => it.path === `/env/${name.replace(/\W/g, "_")}` && it.steppe === value),
  "a port in a task's own `network` block": (it, _, { env }) => {
    const [, label] = /^\/env\/NOMAD_(?:ALLOC_PORT|HOST_IP|HOST_ADDR)_(.+)$/.exec(it.path) ?? [];
    return it.nomad === undefined && `NOMAD_ADDR_${label?.replaceAll("-", "_")}` in env;
  },
  "the identity files of a `raw_exec` task without a `user`": (it, { cwd, uid }) =>
    /^\/files\/secrets\/nomad_[^/]+\/mode$/.test(it.path) &&
    it.steppe === "600" &&
    uid === "0" &&
    cwd.startsWith("<folder>"),
};

const subjects = new Set(Object.values(INTENDED).flatMap((rows) => rows.map((it) => it.subject)));
for (const subject of Object.keys(LISTED)) if (!subjects.has(subject)) throw new Error(`no longer listed: ${subject}`);

/** The subject under which the page lists this; undefined if it does not. */
export function listedAs(...seen: Parameters<Shows>): string | undefined {
  return Object.entries(LISTED).find(([, shows]) => shows(...seen))?.[0];
}
