// Creates Docker networks on which containers can have fixed addresses.
import { docker, inspectAll } from "../../host/docker.ts";

const ATTEMPTS = 5;

/** Disables IPv6, which Docker may enable by default, because the emulator of network faults handles only IPv4. */
export async function createNetwork(name: string, flags: readonly string[]): Promise<void> {
  await docker("network", "create", "--ipv6=false", ...flags, "--", name);
}

/**
 * Resolves with the subnet. Fixed addresses need an explicit subnet, so a temporary network is created first, for which
 * Docker picks a free one.
 */
export async function createOnFreeSubnet(
  name: string,
  label: string,
  flagsFor: (subnet: string) => readonly string[],
): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    await createNetwork(name, [`--label=${label}`]);
    const subnet = await subnetOf(name);
    await docker("network", "rm", name);
    try {
      await createNetwork(name, [`--label=${label}`, ...flagsFor(subnet)]);
      return subnet;
    } catch (error) {
      // Another cluster may have taken the subnet in between.
      if (attempt === ATTEMPTS) throw error;
    }
  }
}

export async function subnetOf(name: string): Promise<string> {
  const [network] = await inspectAll<{ IPAM: { Config: { Subnet?: string }[] | null } }>([name], "network");
  const subnet = network?.IPAM.Config?.find(({ Subnet }) => Subnet?.includes("."))?.Subnet;
  if (subnet === undefined) throw new Error(`the Docker network ${name} has no IPv4 subnet`);
  return subnet;
}
