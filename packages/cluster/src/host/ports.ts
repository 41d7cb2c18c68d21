// Ports that stay ours while nothing listens on them, so that an address outlasts a restart.
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import type { Server } from "node:net";
import { codedError } from "./coded-error.ts";

/** Below the dynamic ports of tasks (from 20000) and the ephemeral ports of Linux (32768) and macOS (49152). */
const RANGE = [10_000, 20_000] as const;
const ATTEMPTS = 100;

export interface ReservedPort {
  readonly port: number;
  release(): void;
}

/**
 * Makes `server` listen on `port`, or on a free one if that is 0. No other cluster takes the port before `release`, even
 * while the server is closed: the UDP port of the same number is the lock, which the system frees if the process dies.
 */
export async function reservePort(server: Server, host: string, port: number): Promise<ReservedPort> {
  for (let attempt = 1; ; attempt++) {
    const candidate = port || randomInt(...RANGE);
    const lock = createSocket(host.includes(":") ? "udp6" : "udp4");
    try {
      await new Promise<void>((resolve, reject) => lock.once("error", reject).bind(candidate, host, resolve));
      await once(server.listen(candidate, host), "listening");
      return { port: candidate, release: () => lock.close() };
    } catch (error) {
      lock.close();
      const { code } = error as NodeJS.ErrnoException;
      if (code !== "EADDRINUSE") throw error;
      if (port === 0 && attempt < ATTEMPTS) continue;
      throw codedError(`port ${candidate} is in use: stop the program or cluster that uses it`, code);
    }
  }
}
