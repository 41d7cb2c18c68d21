// Reserves ports for proxy listeners. A port stays reserved even while nothing listens on it, so a restarted process
// keeps its address.

import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import { networkInterfaces } from "node:os";
import { joinAddress } from "@steppe/model/address";

/**
 * Above 10080, the last port that browsers and `fetch` block. Below the dynamic ports of tasks (from 20000) and the
 * ephemeral ports of Linux (32768) and macOS (49152).
 */
const RANGE = [10_081, 20_000] as const;
const ATTEMPTS = 100;
const PRIVATE_IPV4 = /^(10|172\.(1[6-9]|2\d|3[01])|192\.168)\./;

export interface ReservedPort {
  readonly port: number;
  release(): void;
}

/**
 * Makes `server` listen on `port`, or on a free port if that is 0. No other cluster takes the port before `release`,
 * even while the server is closed: the UDP port of the same number is the lock, which the system frees if the process
 * dies.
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

/** Rejects, suggesting a remedy, if a port that the user chose is unavailable. Port 0 always passes. */
export async function checkPortIsFree(port: number, host = "127.0.0.1"): Promise<void> {
  if (port === 0) return;
  const server = createServer();
  await once(server.listen(port, host), "listening").catch(({ code }: NodeJS.ErrnoException) => {
    if (code === "EADDRINUSE") throw portInUse(port);
    throw new Error(`cannot listen on port ${port} (${code}): choose another with -http-port`);
  });
  await once(server.close(), "close");
}

/** Checks by connecting instead of binding, which also works for a port that only root may bind. */
export async function isPortFree(port: number, host = "127.0.0.1"): Promise<boolean> {
  const socket = connect(port, host);
  return await once(socket, "connect").then(
    () => !socket.destroy(),
    () => true,
  );
}

/** A port that only root may bind counts as free. */
export async function isUdpPortFree(port: number, host: string): Promise<boolean> {
  const socket = createSocket(host.includes(":") ? "udp6" : "udp4");
  const error: NodeJS.ErrnoException | undefined = await once(socket.bind(port, host), "listening").then(
    () => undefined,
    (it) => it,
  );
  await once(socket.close(), "close");
  return error?.code !== "EADDRINUSE";
}

/** Finds a port that is free for both TCP and UDP, for another program to listen on. */
export async function freePort(): Promise<number> {
  const server = createServer();
  const { port, release } = await reservePort(server, "127.0.0.1", 0);
  await once(server.close(), "close");
  release();
  return port;
}

export function portInUse(port: number): Error {
  return new Error(
    `port ${port} is in use: stop the program that listens on it, or start a new cluster on other ports with -http-port`,
  );
}

/** An error with a code such as `EADDRINUSE`, like those of Node's sockets. */
export function codedError(message: string, code: string | undefined): NodeJS.ErrnoException {
  const error: NodeJS.ErrnoException = new Error(message);
  if (code !== undefined) error.code = code;
  return error;
}

/** A listener's URL. A wildcard host is replaced with the private address that an agent would advertise. */
export function urlOf(host: string, port: number): string {
  const reachable = host === "0.0.0.0" || host === "::" ? privateAddress() : host;
  return `http://${joinAddress(reachable, port)}`;
}

function privateAddress(): string {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return all.find(({ address, internal }) => !internal && PRIVATE_IPV4.test(address))?.address ?? "127.0.0.1";
}
