// Each node agent in a container allocates from the full port range, but all publish on the same Docker host. A port
// that is in use there, usually by the same job in another region, is published under another number.
import { randomInt } from "node:crypto";
import type { MovedPorts } from "@steppe/model";

/** The container label from which a restarted agent restores the moved ports. */
export const MOVED_PORTS_LABEL = "steppe.moved_ports";
/** Above the nodes' dynamic port range. If the engine chose the ports, TCP and UDP would get different numbers. */
const SPARE_PORTS = [32_768, 61_000] as const;
/** The engine reports only one port conflict per attempt. */
const ATTEMPTS_MAX = 32;
/** The engine has no code for this error. */
const TAKEN = /(?:\d+\.\d+\.\d+\.\d+|\]):(\d+)\b.*(?:port is already allocated|address already in use)/;

/** Retries `start` after each port conflict, with the conflicting port moved to a random spare one. */
export async function withFreePorts<T>(
  start: (moved: MovedPorts) => Promise<T>,
  mayMove: (port: number) => boolean,
): Promise<T> {
  const moved = new Map<number, number>();
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await start(moved);
    } catch (error) {
      const taken = Number(TAKEN.exec((error as Error).message)?.[1]);
      if (Number.isNaN(taken) || !mayMove(taken) || attempt === ATTEMPTS_MAX) throw error;
      moved.set(nodePortOf(taken, moved), randomInt(...SPARE_PORTS));
    }
  }
}

export function nodePortOf(hostPort: number, moved: MovedPorts): number {
  return [...moved].find(([, it]) => it === hostPort)?.[0] ?? hostPort;
}
