import { chmod, writeFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { inspectNatsServer, natsClusterWarning } from "@steppe/runtime/nats-binary";
import type { ProxyListener } from "../../links/proxy.ts";
import { readLine } from "../../links/read-line.ts";
import type { ProcessOptions } from "./local-process.ts";
import type { LogLine } from "./log-line.ts";

export interface NatsPlace {
  /** `eu/nats-1`. */
  readonly id: string;
  readonly region: string;
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  /** For clients. */
  readonly door: ProxyListener;
  /** For the region's other nodes, with the doors of all; undefined: it is the only one. */
  readonly cluster: { readonly door: ProxyListener; readonly all: readonly ProxyListener[] } | undefined;
}

/** No limit. Without the option, NATS derives one from the space that is free at its start, and keeps it. */
const JETSTREAM = { max_file_store: 2 ** 50 };
/** A dead route is closed and dialled again within seconds. By default NATS pings it only every 30 s. */
const ROUTE_PINGS = { ping_interval: "1s", ping_max: 5 };

/** A nats-server with JetStream. Its ports are the system's choice, which it tells. */
export function natsPart(binary: string, { id, region, folder, env, door, cluster }: NatsPlace): ProcessOptions {
  const name = id.replace("/", "-");
  const file = join(folder, "nats-server.conf");
  const args = ["-c", file, "-a", "127.0.0.1", "-p", "-1", "-js", "-sd", join(folder, "data"), "-n", name];
  const openings = [{ door, portOf: portAfter("Listening for client connections on ") }];
  if (cluster !== undefined) {
    openings.push({ door: cluster.door, portOf: portAfter("Listening for route connections on ") });
    args.push("--client_advertise", door.address, "--cluster_advertise", cluster.door.address);
    args.push("--cluster_name", region, "--cluster", "nats://127.0.0.1:-1");
    const user = encodeURIComponent(id);
    args.push("--routes", cluster.all.map(({ address }) => `nats://${user}@${address}`).join(","));
    cluster.door.readCaller = routeCaller;
  }
  return {
    id,
    region,
    role: "nats",
    folder,
    env,
    command: binary,
    async args() {
      // The log holds tokens, and the modes that nats-server gives its files depend on its version.
      await chmod(folder, 0o700);
      // A version that is too old for a cluster may refuse these options.
      const pings = cluster !== undefined && natsClusterWarning(await inspectNatsServer(binary)) === undefined;
      await writeFile(file, JSON.stringify({ jetstream: JETSTREAM, ...(pings && { cluster: ROUTE_PINGS }) }, null, 2));
      return args;
    },
    isReady: ({ msg }) => msg.endsWith("Server is ready"),
    openings,
  };
}

/** A route begins with CONNECT, which has the user of the route's URL. Without authorization, NATS ignores that user. */
async function routeCaller(socket: Socket): Promise<string> {
  const line = await readLine(socket);
  socket.unshift(line);
  const { user } = JSON.parse(String(line).slice("CONNECT ".length));
  // It would escape cuts, and is not needed: every node is given a route to every other.
  if (typeof user !== "string") throw new Error("the route does not name its node");
  return user;
}

function portAfter(text: string) {
  return ({ msg }: LogLine): number | undefined => {
    const at = msg.indexOf(text);
    return at === -1 ? undefined : Number(msg.slice(at + text.length).split(":")[1]);
  };
}
