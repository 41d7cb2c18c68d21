// Creates mounts on the host, which needs root, and checks whether other processes can see them.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, lstatSync, readdirSync, realpathSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { basename } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { SECRETS_MOUNT } from "@steppe/runtime/remove-tree";
import { checkSpawn } from "@steppe/runtime/spawn";
import type { Pinned } from "./inside-dir.ts";

const ENGINES = ["dockerd", "containerd", "podman"];
/** In the arguments of `mountTool`, this path stands for the pinned file. */
export const PINNED = "/proc/self/fd/3";

/** Runs mount or umount, without letting it resolve `PINNED` to a path that a task could swap before its use. */
export async function mountTool(tool: "mount" | "umount", args: readonly string[], { fd }: Pinned): Promise<void> {
  // Busybox has no such options, and resolves nothing.
  const isBusybox = existsSync("/bin/mount") && basename(realpathSync("/bin/mount")) === "busybox";
  const options = isBusybox ? [] : ["--no-canonicalize", "--no-mtab"];
  const child = checkSpawn(spawn(tool, [...options, ...args], { stdio: ["ignore", "ignore", "pipe", fd ?? "ignore"] }));
  const [[code], message] = await Promise.all([once(child, "close"), text(child.stderr as Readable)]);
  if (code !== 0) throw new Error(message.trim() || `${tool} exited with code ${code}`);
}

/** Mounts a tmpfs with the directory's mode and owner. `unmountSecrets` finds it by its source, `SECRETS_MOUNT`. */
export async function mountTmpfs(dir: Pinned, sizeMb: number): Promise<void> {
  const { mode, uid, gid } = dir.info;
  const options = `noexec,nosuid,nodev,size=${sizeMb}m,mode=${(mode & 0o777).toString(8)},uid=${uid},gid=${gid}`;
  const mount = (all: string) => mountTool("mount", ["-t", "tmpfs", "-o", all, SECRETS_MOUNT, PINNED], dir);
  // noswap needs Linux 6.4.
  await mount(`${options},noswap`).catch(() => mount(options));
}

/** The process behind the engine's socket is unknown, so every engine process that has the path must see the mount. */
export async function engineSeesMount(path: string): Promise<boolean> {
  const answers: (boolean | undefined)[] = [];
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    const command = await readFile(`/proc/${pid}/comm`, "utf8").catch(() => "");
    if (ENGINES.includes(command.trim())) answers.push(await seesMount(pid, path));
  }
  return answers.includes(true) && !answers.includes(false);
}

/** Undefined when the process does not have the path at all, or cannot be inspected. */
export async function seesMount(pid: string, path: string): Promise<boolean | undefined> {
  const seen = await stat(`/proc/${pid}/root${path}`).catch(() => undefined);
  return seen && seen.dev === lstatSync(path).dev;
}
