// Why a machine cannot give processes their own network, and what to do about it.

const REFUSAL = "partition, degrade and latency need network namespaces";
const CONTAINERS = "run the cluster in containers (-docker, or ContainerCluster)";

/** The first whose pattern occurs in the hub's output applies. */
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

/** `lines` is the output of a hub that exited at its start, and then how it exited. */
export function explainFailure(lines: readonly string[]): Error {
  const reason = lines.find((line) => /^(\w*Error|unshare): /.test(line)) ?? lines.at(-1) ?? "";
  const remedy =
    REMEDIES.find(([pattern]) => pattern.test(reason))?.[1] ?? "Check that the kernel has veth and bridge devices";
  return new Error(`${REFUSAL}, which could not be created (${reason}). ${remedy}, or ${CONTAINERS}.`);
}
