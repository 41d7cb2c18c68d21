// Node agents in containers each have all ports to give out, but share those of the engine's host. A port that is taken
// there, usually by the same job in another region, is published under another number.
import { randomInt } from "node:crypto";
import type { MovedPorts } from "@steppe/model";

/** A container's label, from which a restarted agent learns them again. */
export const MOVED_PORTS_LABEL = "steppe.moved_ports";
/** Above the nodes' dynamic ports. The engine could choose, but not the same port for TCP and UDP. */
const SPARE_PORTS = [32_768, 61_000] as const;
/** The engine names one taken port at each attempt. */
const ATTEMPTS_MAX = 32;
/** The engine has no code for this error. */
const TAKEN = /(?:\d+\.\d+\.\d+\.\d+|\]):(\d+)\b.*(?:port is already allocated|address already in use)/;

/** Calls `start` again each time that the engine finds a port taken. */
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
