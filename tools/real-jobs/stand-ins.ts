// A job file of somebody else, made fit for this machine: what it runs and what it fetches is replaced, what it says of
// its author's own machines is left out, and all else stays as it is. Nothing that is left leads to another machine: no
// log driver, volume driver, service address or check's command of its author.
import { mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import type { Json } from "../../test/support/api.ts";

export interface StandIns {
  /** Sleeps until it is told to end, whatever its arguments. */
  readonly sleeping: string;
  /** Ends at once. */
  readonly ending: string;
  /** Takes the place of host paths. */
  readonly folder: string;
  /** Answers every path with an archive or a file, as the path's name ends. */
  readonly server: string;
  /** This machine can run containers that may do everything; else they may do as much as others. */
  readonly privileged: boolean;
}

const CONTAINERS = ["docker", "podman"];
const COMMANDS = ["raw_exec", "exec", "exec2", "isolated_fork_exec"];
/** Facts of one machine, or of one company's machines. */
const OWN_FACTS = /meta\.|node\.|attr\.unique\.|attr\.platform\.|attr\.cpu\.arch/;

/** Throws nothing: what it does not know, it leaves. */
export function withStandIns(job: Json, parts: StandIns): Json {
  const changed = structuredClone(job);
  const own = { Datacenters: ["*"], NodePool: "default", Namespace: "default", Region: "global", Multiregion: null };
  Object.assign(changed, own, { Periodic: null, ParameterizedJob: null, Constraints: general(job.Constraints) });
  for (const group of changed.TaskGroups ?? []) {
    group.Constraints = general(group.Constraints);
    if (group.Count > 1) group.Count = 1;
    for (const service of group.Services ?? []) askHere(service);
    for (const task of group.Tasks ?? []) replace(task, parts);
  }
  return changed;
}

function general(constraints: Json): Json[] {
  return (constraints ?? []).filter((it: Json) => !OWN_FACTS.test(it.LTarget ?? ""));
}

/** Checks ask this machine, and run nothing. */
function askHere(service: Json): void {
  service.Address = "";
  for (const check of service.Checks ?? []) if (check.Command) Object.assign(check, { Command: "/bin/true", Args: [] });
}

function replace(task: Json, parts: StandIns): void {
  task.Constraints = general(task.Constraints);
  if (task.Resources?.Cores > 1) Object.assign(task.Resources, { Cores: 0, CPU: 100 });
  for (const service of task.Services ?? []) askHere(service);
  for (const { ChangeScript: script } of task.Templates ?? []) {
    if (script != null) Object.assign(script, { Command: "/bin/true", Args: [] });
  }
  const config = task.Config ?? {};
  // One that others wait for has to end.
  const ends = task.Lifecycle != null && task.Lifecycle.Sidecar !== true;
  if (CONTAINERS.includes(task.Driver)) {
    const { entrypoint: _entrypoint, force_pull: _pull, auth: _auth, logging: _log, ...rest } = config;
    const { volume_driver: _driver, ...others } = rest;
    task.Config = { ...others, image: ends ? parts.ending : parts.sleeping };
    if (!parts.privileged) task.Config.privileged = false;
    if (Array.isArray(config.volumes))
      task.Config.volumes = config.volumes.map((it: string) => moved(it, parts.folder));
    for (const mount of [config.mount, config.mounts].flat()) {
      for (const options of [mount?.volume_options].flat()) if (options != null) delete options.driver_config;
      if (typeof mount?.source !== "string" || mount.type === "volume") continue;
      mount.source = moved(mount.source, parts.folder);
      // Unlike `volumes`, these have to be there.
      if (mount.source.startsWith("/")) mkdirSync(mount.source, { recursive: true });
    }
  } else if (COMMANDS.includes(task.Driver)) {
    task.Config = { ...config, command: ends ? "/bin/true" : "/bin/sleep", args: ends ? [] : ["100000"] };
  }
  for (const artifact of task.Artifacts ?? []) fetchHere(artifact, parts.server);
}

/** Nothing of this machine is shown to what strangers wrote, and no folder of theirs is made on it. */
function moved(volume: string, folder: string): string {
  return volume.startsWith("/") ? join(folder, volume) : volume;
}

export function fetchHere(artifact: Json, server: string): void {
  const [address = ""] = String(artifact.GetterSource).split("?");
  const isFile = /\.\w+$/.test(basename(address)) && !address.startsWith("git") && !address.endsWith(".git");
  artifact.GetterSource = `${server}/${isFile ? basename(address) : "repository.tar.gz"}`;
  artifact.GetterOptions = {};
}
