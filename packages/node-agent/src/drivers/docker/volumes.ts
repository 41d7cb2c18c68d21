// A container's mounts: the task's standard directories, and the volumes that the task requests and the agent allows.
import { isAbsolute, join, normalize, relative, resolve } from "node:path";
import { own, quote } from "@steppe/model";
import { EscapeError, type Pinned, pinInside } from "../../inside-dir.ts";
import { DriverError, type TaskContext } from "../driver.ts";
import { OWN_ROOT } from "../environment.ts";
import type { DockerOptions } from "./plugin-options.ts";
import type { DockerMount, DockerTask } from "./task-options.ts";

interface SourceOptions {
  /** The path to show in an error message. */
  readonly shown?: string;
  /** Creates a missing source as a directory, as the engine would. */
  readonly create?: boolean;
}

const PROPAGATION: Readonly<Record<string, string>> = {
  private: "rprivate",
  "host-to-task": "rslave",
  bidirectional: "rshared",
};

type Bind = readonly [source: string, target: string, mode?: string | undefined];

/**
 * The container's mounts. `Binds` have the form `source:target[:options]`, and only they can be relabelled for SELinux.
 * A source with a colon, as in the name of the data directory or the task, has to be one of the `Mounts`.
 */
export function volumesOf(
  context: TaskContext,
  task: DockerTask,
  options: DockerOptions,
): { Binds: string[]; Mounts: object[] } {
  const [Binds, Mounts]: [string[], object[]] = [[], []];
  for (const [Source, Target, mode = ""] of bindsOf(context, task, options)) {
    const flags = [mode, options.volumes.selinuxLabel].filter((it) => it !== "").join(",");
    if (Source.includes(":")) Mounts.push({ Type: "bind", Source, Target, ReadOnly: mode.split(",").includes("ro") });
    else Binds.push([Source, Target, flags].filter((it) => it !== "").join(":"));
  }
  return { Binds, Mounts: [...Mounts, ...mountsOf(context, task, options)] };
}

function bindsOf(context: TaskContext, task: DockerTask, options: DockerOptions): Bind[] {
  const { sharedDir, taskDir, logsDir } = context;
  const { enabled } = options.volumes;
  if (task.volume_driver !== undefined && !enabled) {
    throw new DriverError(`volumes are not enabled; cannot use volume driver ${quote(task.volume_driver)}`, false);
  }
  const own: Bind[] = [
    [sharedDir, OWN_ROOT.NOMAD_ALLOC_DIR],
    [logsDir, `${OWN_ROOT.NOMAD_ALLOC_DIR}/logs`, "ro"],
    [join(taskDir, "local"), OWN_ROOT.NOMAD_TASK_DIR],
    [join(taskDir, "secrets"), OWN_ROOT.NOMAD_SECRETS_DIR],
  ];
  const asked = (task.volumes ?? []).map((volume): Bind => {
    const [from = "", to, mode] = volume.split(":");
    if (to === undefined)
      throw new DriverError(`invalid docker volume ${quote(volume)}: not <src>:<destination> format`, false);
    const source =
      task.volume_driver === undefined
        ? hostPath(context, from, enabled, { shown: volume, create: true })
        : normalize(from);
    // Only a symlink can have put a colon there.
    if (relative(taskDir, resolve(taskDir, source)).includes(":"))
      throw new DriverError(`the source of volume ${quote(volume)} has a colon`, false);
    return [source, to, mode];
  });
  return [...own, ...asked];
}

function mountsOf(context: TaskContext, task: DockerTask, options: DockerOptions): object[] {
  const asked = [...(task.mount ?? []), ...(task.mounts ?? [])].map((mount) => mountOf(context, mount, options));
  const volumes = context.mounts.map(({ hostPath: Source, taskPath: Target, readOnly: ReadOnly, propagation }) => ({
    Type: "bind",
    Source,
    Target,
    ReadOnly,
    BindOptions: { Propagation: own(PROPAGATION, propagation) ?? "rprivate" },
  }));
  return [...asked, ...volumes];
}

function mountOf(context: TaskContext, mount: DockerMount, { volumes }: DockerOptions): object {
  const { type = "volume", source = "", volume_options: volume = {}, tmpfs_options: tmpfs = {} } = mount;
  const base = { Type: type, Target: mount.target, ReadOnly: mount.readonly ?? false };
  switch (type) {
    case "bind": {
      const Source = hostPath(context, source, volumes.enabled, { shown: source });
      return { ...base, Source, BindOptions: { Propagation: mount.bind_options?.propagation } };
    }
    case "tmpfs":
      if (source !== "") throw new DriverError('invalid source, must be "" for tmpfs', false);
      return { ...base, TmpfsOptions: { SizeBytes: tmpfs.size, Mode: tmpfs.mode } };
    case "volume": {
      if (!volumes.enabled) {
        throw new DriverError(`volumes are not enabled; cannot mount volume: ${quote(source)}`, false);
      }
      const { name: Name, options: Options } = volume.driver_config ?? {};
      const DriverConfig = Name === undefined ? undefined : { Name, Options };
      return {
        ...base,
        Source: source,
        VolumeOptions: { NoCopy: volume.no_copy, Labels: volume.labels, DriverConfig },
      };
    }
    default:
      throw new DriverError(`invalid mount type, must be "bind", "volume", "tmpfs": ${quote(type)}`, false);
  }
}

/**
 * Resolves a mount source against the task directory. Unless `anywhere` is set, throws if the source is outside the
 * allocation directory, directly or through a symlink. The result then has no symlinks, since the engine might follow
 * them elsewhere, as with `link/..`.
 */
function hostPath(context: TaskContext, path: string, anywhere: boolean, options: SourceOptions): string {
  const full = normalize(isAbsolute(path) ? path : join(context.taskDir, path));
  if (anywhere) return full;
  using source = pinSource(context, full, options);
  return source.path;
}

/**
 * Opens a mount source inside the allocation directory. That directory itself must be named directly, not through a
 * symlink, so that only the job, and no task, can give a container the other tasks' directories.
 */
export function pinSource(
  { taskDir }: TaskContext,
  path: string,
  { shown = path, create = false }: SourceOptions,
): Pinned {
  const root = resolve(taskDir, "..");
  try {
    const source = pinInside(root, path, { create });
    if (source.path !== root || resolve(path) === root) return source;
    source[Symbol.dispose]();
  } catch (error) {
    if (!(error instanceof EscapeError)) throw error;
  }
  throw new DriverError(`volumes are not enabled; cannot mount host path: ${quote(shown)}`, false);
}
