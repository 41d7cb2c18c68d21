// What a node agent that runs as root sets up in the kernel for an allocation, and a reboot would clear. Everything is
// found by the allocation's ID. The bridge stays: all agents of the machine share it.
import { spawnSync } from "node:child_process";
import { existsSync, lstatSync, readlinkSync, rmSync, statfsSync } from "node:fs";
import { dirname, join } from "node:path";
import { namesIn, readJson } from "../host/files.ts";
import { orEmpty } from "../host/process-table.ts";

/** As packages/client/src/networks/cni.ts records it. */
interface PluginCall {
  readonly program: string;
  readonly env: Readonly<Record<string, string>>;
  readonly input: string;
}

/** Beside the data directory of a node in a hub: a link to its network namespace, as /proc/HUB/fd/N. */
export const NETWORK_NAMESPACE = "network-namespace";
const ALLOCATION_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const CGROUP_PARENTS = ["", "freezer", "memory", "cpu", "cpuset"].map((tree) => join("/sys/fs/cgroup", tree, "steppe"));
const TMPFS_MAGIC = 0x01021994;
const TIMEOUT_MS = 30_000;

/** After the tasks have ended. */
export function clearKernelState(allocDir: string): void {
  if (process.getuid?.() !== 0) return;
  for (const id of namesIn(allocDir).filter((name) => ALLOCATION_ID.test(name))) {
    const onNode = launcherOf(allocDir);
    detachCni(id, onNode);
    removeNamespace(id, onNode);
    removeCgroups(id);
    unmountSecrets(join(allocDir, id));
  }
}

/** The start of a command line that runs a program where the node's links, firewall rules and mounts are. */
function launcherOf(allocDir: string): string[] {
  const network = orEmpty(() => readlinkSync(join(allocDir, "../..", NETWORK_NAMESPACE)));
  if (!orEmpty(() => readlinkSync(network)).startsWith("net:")) return [];
  return ["nsenter", `--net=${network}`, `--mount=${join(network, "../../ns/mnt")}`, "--"];
}

function detachCni(id: string, onNode: readonly string[]): void {
  const record = `/run/steppe/cni/${id}.json`;
  for (const { program, env, input } of readJson<{ undo: PluginCall[] }>(record)?.undo ?? []) {
    // A container's namespace is named by a PID, which may be another process's by now.
    const namespace = env.CNI_NETNS?.endsWith(id) ? env.CNI_NETNS : "";
    const detach = ([first = "", ...args]: readonly string[], CNI_NETNS: string): boolean =>
      spawnSync(first, args, { env: { ...env, CNI_NETNS }, input, timeout: TIMEOUT_MS }).status === 0;
    // The namespace may have ended with the hub, but the lease of its address is a file.
    if (!detach([...onNode, program], namespace)) detach([program], "");
  }
  rmSync(record, { force: true });
}

function removeNamespace(id: string, onNode: readonly string[]): void {
  if (!existsSync(`/run/netns/steppe-${id}`)) return;
  const rules = run(...onNode, "iptables", "-w", "-t", "nat", "-S", "STEPPE-PORTS").split("\n");
  for (const rule of rules.filter((line) => line.includes(id))) {
    run(...onNode, "iptables", "-w", "-t", "nat", "-D", ...rule.replaceAll('"', "").split(" ").slice(1));
  }
  // The kernel frees a namespace late, and a restarted node needs the name of the link's other end.
  run(...onNode, "ip", "-n", `steppe-${id}`, "link", "del", "eth0");
  run("ip", "netns", "del", `steppe-${id}`);
}

function removeCgroups(id: string): void {
  for (const parent of CGROUP_PARENTS) {
    for (const name of namesIn(parent)) if (name.startsWith(`${id}.`)) run("rmdir", join(parent, name));
  }
}

/** Found by place and type, because there may be no mount table. */
function unmountSecrets(root: string): void {
  for (const task of namesIn(root)) {
    const taskDir = join(root, task);
    if (task === "alloc" || !isDirectory(taskDir)) continue;
    for (const path of [join(taskDir, "secrets"), join(taskDir, "private")].filter(isDirectory)) {
      // A lazy unmount needs /proc, so it is only for a mount that is busy.
      if (isTmpfsMount(path)) run("umount", path);
      if (isTmpfsMount(path)) run("umount", "-l", path);
    }
  }
}

function isTmpfsMount(path: string): boolean {
  return lstatSync(path).dev !== lstatSync(dirname(path)).dev && statfsSync(path).type === TMPFS_MAGIC;
}

/** Not a link to one, which a task may have put there. */
function isDirectory(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

function run(...[tool = "", ...args]: readonly string[]): string {
  const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
  return spawnSync(tool, args, { env, encoding: "utf8", timeout: TIMEOUT_MS }).stdout ?? "";
}
