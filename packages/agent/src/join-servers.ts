// Implements `server join`. Accepts gossip addresses of this region's servers, and gRPC addresses of any server.

import type { ManagedNats } from "@steppe/managed-nats";
import { SteppeError } from "@steppe/model";
import { type MemberGossip, withPort } from "@steppe/rpc";
import { atPort, DEFAULTS } from "./config/index.ts";

/** `gossip` is undefined while the server is still starting, as when it waits for the region's other servers. */
export async function joinServers(
  addresses: readonly string[],
  nats: ManagedNats | undefined,
  gossip: MemberGossip | undefined,
): Promise<{ readonly joined: number; readonly error: string }> {
  if (nats === undefined && gossip === undefined) throw new SteppeError("no-quorum", "this agent is starting");
  const join = async (address: string) => {
    const atGossipPort = atPort(address, DEFAULTS.serfPort) ?? withPort(address, DEFAULTS.serfPort);
    const why = await nats?.join(atGossipPort);
    if (nats !== undefined && why === undefined) return "";
    return gossip === undefined ? `Failed to join ${why}` : (await gossip.join([address])).error;
  };
  const errors = (await Promise.all(addresses.map(join))).filter((it) => it !== "");
  return { joined: addresses.length - errors.length, error: errors.join("\n") };
}
