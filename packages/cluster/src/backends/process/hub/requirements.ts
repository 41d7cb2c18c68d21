// Errors, with remedies, for a machine that does not support network namespaces or lossy disks.
import { accessSync, constants } from "node:fs";

const REFUSAL = "partition, degrade, latency and power-loss need network namespaces";
const CONTAINERS = "run the cluster in containers (-docker, or ContainerCluster)";

/** The first remedy whose pattern matches the hub's error applies. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/spawn unshare ENOENT|unshare: unrecognized option/, "Install util-linux 2.35 or newer"],
  [/spawnSync ip ENOENT/, "Install iproute2"],
  [/require Node/, "Install a newer Node"],
  [
    /unshare|uid_map|EPERM|EACCES|not permitted/,
    "Allow unprivileged user namespaces (on Ubuntu: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0)",
  ],
];

export function checkPlatform(platform: string = process.platform): void {
  if (platform !== "linux") throw new Error(`${REFUSAL}, which only Linux has: ${CONTAINERS}`);
}

export function checkFuse(platform: string = process.platform): void {
  if (platform !== "linux") throw new Error(`power-loss needs FUSE on Linux: ${CONTAINERS}`);
  try {
    accessSync("/dev/fuse", constants.R_OK | constants.W_OK);
  } catch (cause) {
    const isMissing = (cause as NodeJS.ErrnoException).code === "ENOENT";
    const remedy = isMissing
      ? "does not exist. Load the module (sudo modprobe fuse), start your container with --device /dev/fuse"
      : "is not open to this user. Allow it (sudo chmod 666 /dev/fuse)";
    throw new Error(`power-loss needs /dev/fuse, which ${remedy}, or ${CONTAINERS}.`, { cause });
  }
}

export function explainMountFailure(cause: Error): Error {
  const remedy = `Use Linux 4.18 or newer with a security profile that allows mounts in a user namespace, or ${CONTAINERS}`;
  return new Error(`power-loss needs a FUSE mount, which could not be made (${cause.message}). ${remedy}.`, { cause });
}

/** `lines` is the output of a hub that failed to start, followed by its exit status. */
export function explainFailure(lines: readonly string[]): Error {
  const reason = lines.find((line) => /^(\w*Error|unshare): /.test(line)) ?? lines.at(-1) ?? "";
  const remedy =
    REMEDIES.find(([pattern]) => pattern.test(reason))?.[1] ?? "Check that the kernel has veth and bridge devices";
  return new Error(`${REFUSAL}, which could not be created (${reason}). ${remedy}, or ${CONTAINERS}.`);
}
