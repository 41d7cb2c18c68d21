// Clears, as a reboot would, the networks, cgroups and mounts that a node agent running as root set up for allocations.
// Everything is found by allocation ID. The bridge stays, because all agents of the machine share it.
import { spawnSync } from "node:child_process";
import { existsSync, lstatSync, readlinkSync, rmSync, statfsSync } from "node:fs";
import { dirname, join } from "node:path";
import { namesIn, readJson } from "../host/files.ts";
import { orEmpty } from "../host/process-table.ts";

/** A CNI plugin call, as packages/node-agent/src/networks/cni.ts records it. */
interface PluginCall {
  readonly program: string;
  readonly env: Readonly<Record<string, string>>;
  readonly input: string;
}

/**
 * The name of the symlink, beside a node's data directory, to the node's own network namespace, if it has one. Its
 * target is /proc/PID/fd/N of the hub, which holds the namespace open.
 */
export const NETWORK_NAMESPACE = "network-namespace";
const ALLOCATION_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const CGROUP_PARENTS = ["", "freezer", "memory", "cpu", "cpuset"].map((tree) => join("/sys/fs/cgroup", tree, "steppe"));
const TMPFS_MAGIC = 0x01021994;
const TIMEOUT_MS = 30_000;

/** Removes the networks, cgroups and mounts of a node's allocations. Call only after their tasks have exited. */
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

/** The command prefix that runs a program in the node's network and mount namespaces. Empty if it has none. */
function launcherOf(allocDir: string): string[] {
  const network = orEmpty(() => readlinkSync(join(allocDir, "../..", NETWORK_NAMESPACE)));
  if (!orEmpty(() => readlinkSync(network)).startsWith("net:")) return [];
  return ["nsenter", `--net=${network}`, `--mount=${join(network, "../../ns/mnt")}`, "--"];
}

function detachCni(id: string, onNode: readonly string[]): void {
  const record = `/run/steppe/cni/${id}.json`;
  for (const { program, env, input } of readJson<{ undo: PluginCall[] }>(record)?.undo ?? []) {
    // Use only a namespace named after the allocation. A container's namespace is named by a PID, which may have been
    // reused.
    const namespace = env.CNI_NETNS?.endsWith(id) ? env.CNI_NETNS : "";
    const detach = ([first = "", ...args]: readonly string[], CNI_NETNS: string): boolean =>
      spawnSync(first, args, { env: { ...env, CNI_NETNS }, input, timeout: TIMEOUT_MS }).status === 0;
    // The namespace may be gone because the hub process, which holds the cluster's namespaces open, has exited. Then
    // retry without a namespace, to release the IP lease, which is a file.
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
  // Delete the veth pair now: the kernel frees a namespace lazily, and a restarted node reuses the host end's name.
  run(...onNode, "ip", "-n", `steppe-${id}`, "link", "del", "eth0");
  run("ip", "netns", "del", `steppe-${id}`);
}

function removeCgroups(id: string): void {
  for (const parent of CGROUP_PARENTS) {
    for (const name of namesIn(parent)) if (name.startsWith(`${id}.`)) run("rmdir", join(parent, name));
  }
}

/** Finds the mounts by path and file system type, because there may be no mount table. */
function unmountSecrets(root: string): void {
  for (const task of namesIn(root)) {
    const taskDir = join(root, task);
    if (task === "alloc" || !isDirectory(taskDir)) continue;
    for (const path of [join(taskDir, "secrets"), join(taskDir, "private")].filter(isDirectory)) {
      // A lazy unmount needs /proc, so it is only the fallback for a busy mount.
      if (isTmpfsMount(path)) run("umount", path);
      if (isTmpfsMount(path)) run("umount", "-l", path);
    }
  }
}

function isTmpfsMount(path: string): boolean {
  return lstatSync(path).dev !== lstatSync(dirname(path)).dev && statfsSync(path).type === TMPFS_MAGIC;
}

/** False for a symlink to a directory, which a task may have planted. */
function isDirectory(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

function run(...[tool = "", ...args]: readonly string[]): string {
  const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
  return spawnSync(tool, args, { env, encoding: "utf8", timeout: TIMEOUT_MS }).stdout ?? "";
}
