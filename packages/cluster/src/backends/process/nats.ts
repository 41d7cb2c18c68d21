// How a NATS node with JetStream runs on this machine.
import { chmod, writeFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { inspectNatsServer, natsClusterWarning } from "@steppe/runtime/nats-binary";
import { readLine } from "../../links/listener.ts";
import type { ProcessPlan } from "../../topology/topology.ts";
import type { Endpoint, Program } from "./local-process.ts";

export interface NatsSetup extends ProcessPlan {
  readonly binary: string;
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  readonly clients: Endpoint;
  /** For the region's other nodes; undefined if there are none. */
  readonly routes: Endpoint | undefined;
  /** The `routes` of all nodes in the region, complete by the time that one starts. */
  readonly allRoutes: readonly Endpoint[];
}

/** No limit. Without the option, NATS derives one from the space that is free at its start, and keeps it. */
const JETSTREAM = { max_file_store: 2 ** 50 };
/** A dead route is closed and dialled again within seconds. By default NATS pings it only every 30 s. */
const ROUTE_PINGS = { ping_interval: "1s", ping_max: 5 };

export function natsProgram({ id, region, binary, folder, env, clients, routes, allRoutes }: NatsSetup): Program {
  const file = join(folder, "nats-server.conf");
  if (routes?.listener !== undefined) routes.listener.readCaller = routeCaller;
  return {
    async prepare() {
      // The log holds tokens, and the modes that nats-server gives its files depend on its version.
      await chmod(folder, 0o700);
      // A version that is too old for a cluster may reject these options.
      const pings = routes !== undefined && natsClusterWarning(await inspectNatsServer(binary)) === undefined;
      await writeFile(file, JSON.stringify({ jetstream: JETSTREAM, ...(pings && { cluster: ROUTE_PINGS }) }, null, 2));
      const args = ["-c", file, "-a", clients.bind.host, "-p", portOf(clients), "-js", "-sd", join(folder, "data")];
      if (routes !== undefined) {
        args.push("--client_advertise", clients.address, "--cluster_advertise", routes.address);
        args.push("--cluster_name", region, "--cluster", `nats://${routes.bind.host}:${portOf(routes)}`);
        args.push("--routes", allRoutes.map(({ address }) => `nats://${encodeURIComponent(id)}@${address}`).join(","));
      }
      return [binary, ...args, "-n", id.replace("/", "-")];
    },
    env,
    rpc: clients.address,
    ports: [...proxied(clients, "client"), ...proxied(routes, "route")],
    isReady: ({ msg }) => msg.endsWith("Server is ready"),
  };
}

/** A route begins with CONNECT, which has the user of its URL. Without authorization, NATS ignores that user. */
async function routeCaller(socket: Socket): Promise<string> {
  const line = await readLine(socket);
  socket.unshift(line);
  const { user } = JSON.parse(String(line).slice("CONNECT ".length));
  // Such a route would escape partitions, and is not needed: every node is given a route to every other.
  if (typeof user !== "string") throw new Error("the route does not name its node");
  return user;
}

/** For NATS, -1 is any free port. */
function portOf({ bind }: Endpoint): string {
  return String(bind.port || -1);
}

function proxied(endpoint: Endpoint | undefined, kind: string): Program["ports"] {
  const listener = endpoint?.listener;
  const pattern = new RegExp(`Listening for ${kind} connections on [^:]*:(\\d+)`);
  return listener === undefined ? [] : [{ listener, portIn: ({ msg }) => Number(pattern.exec(msg)?.[1]) || undefined }];
}
