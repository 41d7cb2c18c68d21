// What each container has inside: its environment, limits, mounts and files, and whose writes it sees.
import type { Container, Containers } from "./containers.ts";
import type { Fact, Facts } from "./facts.ts";
import { type Config, isAtOrBelow, run } from "./project.ts";

/** The files with limits in cgroups v1 and v2. */
const CGROUP_FILES = `memory/memory.limit_in_bytes memory/memory.memsw.limit_in_bytes memory/memory.soft_limit_in_bytes
  cpu/cpu.cfs_quota_us cpu/cpu.shares cpuset/cpuset.cpus pids/pids.max blkio/blkio.throttle.read_bps_device
  memory.max memory.swap.max memory.low cpu.max cpu.weight cpuset.cpus pids.max io.max`.replace(/\s+/g, " ");

/** Each line of these scripts is a topic, a subject and a value, with tabs between them. */
const SETTINGS = String.raw`
tr '\n\0' '~\n' </proc/$$/environ | sed 's/=/\t/; s/^/env\t/'
printf 'process\t%s\t%s\n' command "$(tr '\n\0' '~ ' </proc/1/cmdline)" user "$(id)" hostname "$(hostname)" \
  capabilities "$(grep CapBnd /proc/1/status | cut -f2)" resolver "$(grep -v '^#' /etc/resolv.conf | xargs)"
sed -E 's/  +/\t/; s/  +/ /g; s/^/limit\t/' /proc/1/limits
(cd /sys/fs/cgroup; grep -H . ${CGROUP_FILES}) | sed 's/:/\t/; s/^/limit\t/'`;

/** The engine writes the pruned files, and the names in them are observed by other means. */
const find = (action: string) => String.raw`find / \( -path /bin -o -path /proc -o -path /sys -o -path /dev \
  -o -path /etc/hosts -o -path /etc/hostname -o -path /etc/resolv.conf -o -name docker-init \) -prune -o ${action}`;

const FILES = String.raw`
${find(`-exec stat -c 'file\t%n\t%A %u:%g' {} +`)}
${find("-type f -exec md5sum {} +")} | sed -E 's/(\S+)  (.*)/content\t\2\t\1/'`;

/** Marks the observer's writes: the prefix of a new file's name in a directory, or of a line appended to a file. */
const MARK = "written-by-";
const marksIn = (search: (action: string) => string) =>
  String.raw`${search(`-type f -exec grep -Ho '${MARK}.*' {} +`)} | sed 's/:${MARK}/\t/; s/^/sees\t/'`;

export async function observeInside(containers: Containers): Promise<Facts> {
  const facts: Facts = new Map();
  for (const { label, inspection } of containers.all) facts.set(`${label} state`, { value: inspection.State.Status });
  await containers.each(async (container) => {
    for (const line of await container.run(SETTINGS + FILES)) {
      const [topic = "", subject = "", ...rest] = line.split("\t");
      const value = containers.all.reduce(
        (text, { inspection, label }) => text.replaceAll(inspection.Id.slice(0, 12), `the ID of ${label}`),
        rest.join(" "),
      );
      facts.set(`${container.label} ${topic} ${subject}`, {
        value,
        ...originOf(containers.config, container, subject),
      });
    }
    for (const { target, options } of await mountsOf(container))
      facts.set(`${container.label} mount ${target}`, { value: options });
  });
  return facts;
}

/** Has each container write to each of its mounts. The writes are there during `look`, and gone afterwards. */
export async function observeWrites(containers: Containers, directory: string, look = async () => {}): Promise<Facts> {
  const facts: Facts = new Map();
  const paths = new Map<Container, string[]>();
  await containers.each(async (container) => {
    const targets = (await mountsOf(container)).map(({ target }) => target);
    const script = targets.map((target) => {
      const mark = `${MARK}${container.label}${target.replace(/\W/g, "-")}`;
      return `path='${target}'; [ -f "$path" ] || path="$path/${mark}"; echo ${mark} >>"$path" && echo "$path"`;
    });
    paths.set(container, await container.run(script.join("\n")));
    for (const path of paths.get(container) ?? []) facts.set(`${container.label} writes ${path}`, { value: "a write" });
  });
  for (const [key, fact] of await visibleWrites(containers)) facts.set(key, fact);
  const onHost = await run("sh", ["-c", marksIn((action) => `find '${directory}' ${action}`)]);
  for (const [, hostPath, writer] of onHost.split("\n").map((it) => it.split("\t")))
    if (writer !== undefined) facts.set(`host sees ${hostPath} ${writer}`, { value: "the write", hostPath });
  await look();
  // Undo the writes one container at a time, since containers may share a file.
  for (const [container, written] of paths) {
    const undo = (path: string) =>
      path.includes(MARK)
        ? `rm '${path}'`
        : `size=$(grep -o '${MARK}.*' '${path}' | wc -c); truncate -s $(($(stat -c %s '${path}') - size)) '${path}'`;
    await container.run(["true", ...written.map(undo)].join("\n"));
  }
  return facts;
}

export async function visibleWrites(containers: Containers): Promise<Facts> {
  const facts: Facts = new Map();
  await containers.each(async (container) => {
    for (const line of await container.run(marksIn(find))) {
      const [, path = "", writer] = line.split("\t");
      const origin = originOf(containers.config, container, path);
      facts.set(`${container.label} sees ${path} ${writer}`, { value: "the write", ...origin });
    }
  });
  return facts;
}

/** Lists all options only for a tmpfs. Other mounts show just `ro` or `rw`: the engine chooses their file system. */
async function mountsOf(container: Container): Promise<{ target: string; options: string }[]> {
  return (await container.run("cat /proc/mounts")).flatMap((line) => {
    const [source, escaped = "", , options = ""] = line.split(" ");
    const target = escaped.replaceAll("\\040", " ");
    if (/^\/(proc|sys|dev(?!\/shm)|etc\/(hosts|hostname|resolv\.conf))(\/|$)|docker-init$/.test(target)) return [];
    const isBound = container.inspection.Mounts.some((it) => it.Destination === target && it.Type !== "tmpfs");
    return { target, options: !isBound && (source === "tmpfs" || source === "shm") ? options : options.slice(0, 2) };
  });
}

/** The paths on the host that some container may write. */
export function writableSources({ config, all }: Containers): string[] {
  const origins = all.flatMap((it) => it.inspection.Mounts.map(({ Destination }) => originOf(config, it, Destination)));
  return origins.flatMap(({ hostPath, readOnlySource }) => (readOnlySource === undefined && hostPath) || []);
}

/** Where a path in the container comes from. Only meaningful for the original. */
function originOf({ volumes = {} }: Config, { inspection }: Container, path: string): Omit<Fact, "value"> {
  const [mount] = inspection.Mounts.filter((it) => isAtOrBelow(path, it.Destination)).sort(
    (a, b) => b.Destination.length - a.Destination.length,
  );
  if (mount === undefined) return {};
  const [key, volume] = Object.entries(volumes).find(([, { name }]) => name === mount.Name) ?? [];
  const source = mount.Type === "bind" ? mount.Source : volume?.driver_opts?.device;
  return {
    externalVolume: volume?.external ? key : undefined,
    hostPath: source && source + path.slice(mount.Destination.length),
    readOnlySource: mount.RW ? undefined : source,
  };
}
