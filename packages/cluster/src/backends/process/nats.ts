// How a NATS node with JetStream runs on this machine.
import { chmod, writeFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { inspectNatsServer, natsClusterWarning } from "@steppe/runtime/nats-binary";
import { readLine } from "../../links/listener.ts";
import type { ProcessPlan } from "../../topology/topology.ts";
import { NATS_USER } from "./credentials.ts";
import type { Endpoint, Program } from "./local-process.ts";

export interface NatsSetup extends ProcessPlan {
  readonly binary: string;
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  /** The password for clients and routes; undefined disables authentication. */
  readonly password: string | undefined;
  readonly clients: Endpoint;
  /** The endpoint for the region's other NATS nodes; undefined if there are none. */
  readonly routes: Endpoint | undefined;
  /** The `routes` endpoints of all NATS nodes in the region. The list is complete before any node starts. */
  readonly allRoutes: readonly Endpoint[];
}

/** Effectively unlimited storage. By default, NATS fixes its limit from the space that is free at its start. */
const JETSTREAM = { max_file_store: 2 ** 50 };
/** A dead route is closed and dialled again within seconds. By default NATS pings it only every 30 s. */
const ROUTE_PINGS = { ping_interval: "1s", ping_max: 5 };
/** NATS's default of 2 s would turn a slow link or a paused process into a failed login. */
const LOGIN_TIMEOUT_S = 60;

export function natsProgram(setup: NatsSetup): Program {
  const { id, region, binary, folder, env, password, clients, routes, allRoutes } = setup;
  const file = join(folder, "nats-server.conf");
  if (routes?.listener !== undefined) routes.listener.readCaller = routeCaller;
  return {
    async prepare() {
      // Restrict the whole directory: the region's log, which NATS stores here, contains tokens, and the modes of
      // nats-server's own files depend on its version.
      await chmod(folder, 0o700);
      // An old nats-server may reject the options for pings and syncs.
      const found = await inspectNatsServer(binary);
      const pings = natsClusterWarning(found) === undefined;
      const jetstream = { ...JETSTREAM, ...(!/^2\.\d\./.test(found.version) && { sync_interval: "always" }) };
      const access = password !== undefined && {
        authorization: { user: NATS_USER, password, timeout: LOGIN_TIMEOUT_S },
      };
      const user = routes?.listener === undefined ? NATS_USER : encodeURIComponent(id);
      const login = password === undefined ? user : `${user}:${password}`;
      // Routes go in the configuration file, because a command line would show the password to every user.
      const cluster = routes && {
        name: region,
        listen: `${routes.bind.host}:${portOf(routes)}`,
        advertise: routes.address,
        routes: allRoutes.map(({ address }) => `nats://${login}@${address}`),
        ...(pings && ROUTE_PINGS),
        ...access,
      };
      await writeFile(file, JSON.stringify({ jetstream, ...access, cluster }, null, 2), { mode: 0o600 });
      const args = ["-c", file, "-a", clients.bind.host, "-p", portOf(clients), "-js", "-sd", join(folder, "data")];
      if (routes !== undefined) args.push("--client_advertise", clients.address);
      return [binary, ...args, "-n", id.replace("/", "-")];
    },
    // Its log has local times without a zone, and `cluster logs` merges by them.
    env: { ...env, TZ: "UTC" },
    rpc: clients.address,
    ports: [...proxied(clients, "client"), ...proxied(routes, "route")],
    isReady: ({ msg }) => msg.endsWith("Server is ready"),
  };
}

/**
 * Identifies the calling node by the user name in the route's CONNECT message, which comes from the route URL. NATS
 * accepts only one user, so the name is then replaced with `NATS_USER`.
 */
async function routeCaller(socket: Socket): Promise<string> {
  const { user, ...others } = JSON.parse(String(await readLine(socket)).slice("CONNECT ".length));
  // A route that does not name its calling node would escape partitions, and is not needed: every node is configured
  // with a route to every other node.
  if (typeof user !== "string" || user === NATS_USER) throw new Error("the route does not name its node");
  socket.unshift(Buffer.from(`CONNECT ${JSON.stringify({ ...others, user: NATS_USER })}\r\n`));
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
