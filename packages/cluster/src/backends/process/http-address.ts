// The proxy stands in for an agent's HTTP listener, so it listens where the user's configuration says.
import { networkInterfaces } from "node:os";
import type { AgentConfig } from "../../topology/agent-config.ts";

const LOOPBACK = "127.0.0.1";
const PRIVATE_IPV4 = /^(10|172\.(1[6-9]|2\d|3[01])|192\.168)\./;

/** The port is undefined where any will do, and where the agent will refuse it. */
export function configuredHttp({ bind_addr, addresses, ports }: AgentConfig): {
  host: string;
  port: number | undefined;
} {
  const host = String(httpOf(addresses) ?? bind_addr ?? LOOPBACK).replace(/^\[(.*)\]$/, "$1");
  const port = Number(httpOf(ports));
  return { host, port: Number.isInteger(port) && port > 0 && port < 65_536 ? port : undefined };
}

/** The `client.network_interface` that keeps tasks on loopback, unless the user's configuration takes the agent off it. */
export function usualInterface(config: AgentConfig): string {
  return /^(127\.|::1$|localhost$)/.test(configuredHttp(config).host) ? LOOPBACK : "";
}

/** For a listener on all addresses, the one that an agent would advertise. */
export function urlOf(host: string, port: number): string {
  const reachable = host === "0.0.0.0" || host === "::" ? privateAddress() : host;
  return `http://${reachable.includes(":") ? `[${reachable}]` : reachable}:${port}`;
}

function privateAddress(): string {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return all.find(({ address, internal }) => !internal && PRIVATE_IPV4.test(address))?.address ?? LOOPBACK;
}

function httpOf(block: unknown): unknown {
  return (block as AgentConfig | undefined)?.http;
}
