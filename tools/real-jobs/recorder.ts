// Turns somebody's job into one whose tasks only write down what they were given, and reads what they wrote.
//
// No program or image of the author runs. The job keeps what decides a task's values: its arguments, `env`, `meta`,
// ports, templates, identities and user. It loses what ties it to its author's machines or could harm this one: host
// paths, volumes, devices, privileges, checks and constraints. Driver options are kept by a list, not removed by one.
// Lifecycles are removed, so that all tasks run at once.
import { existsSync, lstatSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Json } from "../../test/support/api.ts";
import { fetchHere } from "./downloads.ts";

export const IMAGE = "steppe-test/recorder:1";
export const BUSYBOX = "/bin/busybox";

/** The shell would add variables and drop some, so they are read from the kernel. `$0` names the record. */
const SCRIPT = `trap exit TERM
record=$NOMAD_ALLOC_DIR/tmp/$0
{ printf '%s\\0' "$(${BUSYBOX} id -u)" "$(pwd -P)" $# "$@"; ${BUSYBOX} cat /proc/$$/environ; } >"$record.part"
${BUSYBOX} mv "$record.part" "$record"
${BUSYBOX} sleep 1000 & wait`;
const DOCKER_OPTIONS = ["command", "args", "ports", "port_map", "hostname", "work_dir", "tty", "interactive"];
/** A mount is kept only if its source is in the task's own directory. */
const OWN_SOURCE = /^(\.\/)?(local|secrets)(\/[\w-][\w.-]*)*\/?$/;

export interface Surroundings {
  readonly namespace: string;
  /** The server for artifacts. */
  readonly downloads: string;
  /** Static ports are numbered from here, so that several jobs can run at once. */
  readonly firstPort: number;
}

export interface TaskRecord {
  readonly driver: string;
  readonly hasUser: boolean;
  readonly uid: string;
  readonly cwd: string;
  /** The author's image or program comes first. */
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly files: Readonly<Record<string, { readonly mode: string; readonly uid: number; readonly text: string }>>;
}

export function withRecorders(job: Json, { namespace, downloads, firstPort }: Surroundings): Json {
  const changed = structuredClone(job);
  const anywhere = { Constraints: null, Affinities: null, Spreads: null };
  const here = { Datacenters: ["*"], NodePool: "default", Namespace: namespace, Region: "global", Multiregion: null };
  Object.assign(changed, anywhere, here, { Update: null });
  let nextPort = firstPort;
  for (const group of changed.TaskGroups ?? []) {
    Object.assign(group, anywhere, { Count: 1, Volumes: null, Scaling: null, Update: null, ShutdownDelay: null });
    const tasks: Json[] = group.Tasks ?? [];
    for (const network of [group, ...tasks.map((it) => it.Resources)].flatMap((it) => it?.Networks ?? [])) {
      if (network.Mode?.startsWith("cni/")) Object.assign(network, { Mode: "bridge", CNI: null });
      for (const port of network.ReservedPorts ?? []) Object.assign(port, { HostNetwork: "", Value: nextPort++ });
      for (const port of network.DynamicPorts ?? []) port.HostNetwork = "";
    }
    // Templates see only the services that were prepared for them, whichever task starts first.
    for (const owner of [group, ...tasks]) owner.Services = null;
    for (const [n, task] of tasks.entries()) {
      // All tasks run at once, and stay until their files have been read.
      Object.assign(task, { Constraints: null, Affinities: null, Lifecycle: null, ShutdownDelay: 0, KillSignal: "" });
      Object.assign(task, { VolumeMounts: null, CSIPluginConfig: null, Actions: null }, recorderFor(task, n));
      task.RestartPolicy = { Attempts: 0, Mode: "fail" };
      if (task.Resources != null) Object.assign(task.Resources, { Devices: null, NUMA: null });
      if (task.Resources?.Cores > 0) Object.assign(task.Resources, { Cores: 0, CPU: 100 });
      if (task.User && !/^(root|\d+(:\d+)?)$/.test(task.User)) task.User = "nobody";
      for (const template of task.Templates ?? []) Object.assign(template, { ChangeMode: "noop", ChangeScript: null });
      for (const artifact of task.Artifacts ?? []) fetchHere(artifact, downloads);
    }
  }
  return changed;
}

/** Other drivers are replaced by `docker` if they run an image, and otherwise by `exec`. */
function recorderFor({ Driver, Config }: Json, n: number): { Driver: string; Config: object } {
  const config = Config ?? {};
  const shell = ["sh", "-c", SCRIPT, recordName(n)];
  if (config.image === undefined) {
    const args = [...shell, config.command ?? config.jar_path ?? "", ...(config.args ?? [])];
    return { Driver: Driver === "raw_exec" ? Driver : "exec", Config: { command: BUSYBOX, args } };
  }
  const mounts: Json[] = [config.mount, config.mounts].flat();
  const Options = {
    ...Object.fromEntries(Object.entries(config).filter(([name]) => DOCKER_OPTIONS.includes(name))),
    ...(["host", "bridge"].includes(config.network_mode) && { network_mode: config.network_mode }),
    image: IMAGE,
    entrypoint: [BUSYBOX, ...shell, config.image, ...[config.entrypoint ?? []].flat()],
    volumes: (config.volumes ?? []).filter((it: string) => OWN_SOURCE.test(it.split(":")[0] ?? "")),
    mount: mounts
      .filter((it) => it?.type === "bind" && OWN_SOURCE.test(it.source))
      .map(({ type, source, target }) => ({ type, source, target })),
  };
  return { Driver: "docker", Config: Options };
}

const recordName = (n: number): string => `record-${n}`;

/** Of the group's task with this index; undefined until it has started. */
export function readRecord(allocationDir: string, task: Json, n: number): TaskRecord | undefined {
  const path = join(allocationDir, "alloc/tmp", recordName(n));
  if (!existsSync(path)) return undefined;
  const [uid = "", cwd = "", count, ...rest] = readFileSync(path, "utf8").split("\0").slice(0, -1);
  const variables = rest.slice(Number(count)).map((it) => it.split(/=(.*)/s, 2));
  const env = Object.fromEntries(variables);
  const files = filesOf(join(allocationDir, task.Name), task);
  return { driver: task.Driver, hasUser: Boolean(task.User), uid, cwd, args: rest.slice(0, Number(count)), env, files };
}

function filesOf(taskDir: string, task: Json): TaskRecord["files"] {
  const destinations: string[] = [
    ...(task.Templates ?? []).map((it: Json) => it.DestPath),
    ...(task.Artifacts ?? []).map((it: Json) => it.RelativeDest ?? ""),
  ];
  // Not the whole task directory, which may be a chroot. Destinations that refer to variables are in the others.
  const literal = destinations.filter((it) => /^(\.?\/)?(?!alloc\b)\w/.test(it));
  const roots = ["local", "secrets", ...literal];
  // In `container`, Nomad's exec driver keeps its state.
  const shared = readdirSync(join(taskDir, "../alloc")).filter((it) => !["logs", "tmp", "container"].includes(it));
  const filesBelow = (path: string): [string, TaskRecord["files"][string]][] => {
    const info = lstatSync(join(taskDir, path), { throwIfNoEntry: false });
    if (info?.isDirectory()) return readdirSync(join(taskDir, path)).flatMap((name) => filesBelow(join(path, name)));
    // Nomad marks the file systems that it has mounted.
    if (!info?.isFile() || path === "secrets/.nomad-mount") return [];
    const [mode, text] = [(info.mode & 0o7777).toString(8), readFileSync(join(taskDir, path), "utf8")];
    return [[join(".", path), { mode, uid: info.uid, text }]];
  };
  return Object.fromEntries([...roots, ...shared.map((it) => `../alloc/${it}`)].flatMap(filesBelow));
}
