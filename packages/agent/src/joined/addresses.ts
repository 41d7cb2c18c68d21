import { createSocket } from "node:dgram";
import { once } from "node:events";
import { SteppeError } from "@steppe/model";
import type { MachineAddresses } from "@steppe/proto";
import { formatEndpoint } from "@steppe/server";
import type { AgentConfig, InterfaceAddress } from "../config/index.ts";

/** Reserved for documentation, so only a default route leads there. */
const NOWHERE = "203.0.113.1";

export function addressesOf({ advertise, managedNats }: AgentConfig): MachineAddresses {
  const Gossip = formatEndpoint(managedNats?.advertise ?? advertise.rpc);
  return { Http: formatEndpoint(advertise.http), Grpc: formatEndpoint(advertise.rpc), Gossip };
}

/** The address of the default route, or else the machine's only one. Sends no packet. */
export async function ownAddress(interfaces: readonly InterfaceAddress[]): Promise<string> {
  const socket = createSocket("udp4");
  socket.connect(9, NOWHERE);
  const routed = await once(socket, "connect").then(
    () => socket.address().address,
    () => undefined,
  );
  socket.close();
  const all = interfaces.filter((it) => it.family === "IPv4" && !it.internal).map(({ address }) => address);
  const found = routed ?? (all.length === 1 ? all[0] : undefined);
  if (found !== undefined) return found;
  const choice = all.length === 0 ? "" : `, such as ${all.join(" or ")}`;
  throw new SteppeError("invalid", `set -advertise to the address at which the other machines reach this one${choice}`);
}
