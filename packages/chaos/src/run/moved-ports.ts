// Keeps the user's code away from the ports that the copy of a Compose project had to give up. Another program listens
// there, most often the user's own project, so a test would pass on the wrong service and write to the user's data.
//
// 1. Steppe cannot see where a program connects. So a command on this machine needs the user's word.
// 2. A function runs in this process, which can refuse the connection itself.
//
// Only a network namespace could give `localhost:8080` another meaning, and a Mac has none.
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { isLocalHost } from "@steppe/cluster";
import { publishedPorts } from "../target/compose.ts";
import { findOriginal } from "../target/original-project.ts";
import type { ChaosTarget } from "../target/target.ts";

export interface MovedPort {
  readonly port: number;
  /** Who listens there, in words. */
  readonly holder: string;
  /** The variable that has the copy's port. Undefined if there is none, as when Docker chooses the port. */
  readonly variable?: string;
}

/** The ports that the copy had to give up, and the others that the user's own project publishes. */
export async function movedPorts({ composeCopy, composeServices = [] }: ChaosTarget): Promise<MovedPort[]> {
  const published = publishedPorts(composeServices);
  const ofOriginal = composeCopy === undefined ? [] : (await findOriginal(composeCopy)).ports;
  return [
    ...published.flatMap(({ wanted: port, actual, service, variable }) =>
      port === actual ? [] : { port, variable, holder: `another program in place of the Compose service ${service}` },
    ),
    ...ofOriginal
      .filter(({ port }) => !published.some(({ wanted }) => wanted === port))
      .map(({ port, container }) => ({ port, holder: `${container} of your own Compose project` })),
  ];
}

/** Rule 1. Throws if there is a moved port. */
export function rejectHostCommand([moved]: readonly MovedPort[]): void {
  if (moved === undefined) return;
  const instead = moved.variable === undefined ? "" : `, or use $${moved.variable} instead`;
  throw new Error(
    `${describe(moved)}, and a command on this machine could write to it: stop that program, or set \`inside\`. If your commands stay away from such ports${instead}, say so with -allow-host-commands, or allow_host_commands = true in the scenario`,
  );
}

/** Throws if the URL leads to one of the ports. A run follows only those that have a variable. */
export function checkHostUrl(url: string, moved: readonly MovedPort[]): void {
  if (!URL.canParse(url)) return;
  const { hostname, port, protocol } = new URL(url);
  const found = moved.find((it) => !it.variable && it.port === Number(port || (protocol === "https:" ? 443 : 80)));
  if (found && isLocalHost(hostname)) throw new Error(`${describe(found)}: connect to the service by its name`);
}

/** Throws if a command or URL in a container leads back to one of the ports, by Docker's name for this machine. */
export function checkContainerClient(text: string, moved: readonly MovedPort[]): void {
  const found = moved.find(({ port }) => new RegExp(`\\.docker\\.internal:${port}\\b`).test(text));
  if (found) throw new Error(`${describe(found)}: connect to the service by its name`);
}

/** Rule 2. Runs `action`, and ends each connection to one of the ports that it, or anything that it starts, attempts. */
export async function guardingPorts<T>(
  moved: readonly MovedPort[],
  onRefusal: (reason: string) => void,
  action: () => Promise<T>,
): Promise<T> {
  if (moved.length === 0) return await action();
  const isInAction = new AsyncLocalStorage<true>();
  const watch = (message: unknown): void => {
    const { socket } = message as { socket: Socket };
    if (!isInAction.getStore()) return;
    socket.on("connectionAttempt", (address, port) => {
      const found = moved.find((it) => it.port === port);
      if (found === undefined || !isLocalHost(address)) return;
      const reason = `a function connected to port ${port}, which belongs to ${found.holder}: stop that program, or use cluster.connect`;
      onRefusal(reason);
      // Node still uses the socket's handle after this event. No data is sent before the next turn of the event loop.
      process.nextTick(() => socket.destroy(new Error(reason)));
    });
  };
  subscribe("net.client.socket", watch);
  return await isInAction.run(true, action).finally(() => unsubscribe("net.client.socket", watch));
}

function describe({ port, holder }: MovedPort): string {
  return `port ${port} belongs to ${holder}`;
}
