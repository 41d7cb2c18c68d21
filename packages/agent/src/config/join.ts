import { formatEndpoint } from "@steppe/server";
import type { Checks } from "./checks.ts";
import { DEFAULTS } from "./defaults.ts";
import type { FileOptions } from "./options.ts";

/** All options that list servers to join, in a `server` or `client` block. Nomad has several names for that list. */
export type JoinOptions = Pick<
  NonNullable<FileOptions["server"]>,
  "join" | "retry_join" | "start_join" | "server_join"
> &
  Pick<NonNullable<FileOptions["client"]>, "servers">;

/** Merges the join options into one list of `host:port`, in the order below and without duplicates. */
export function joinAddresses(options: JoinOptions, block: "server" | "client", checks: Checks): string[] {
  const lists: readonly (readonly [string, readonly string[] | undefined])[] = [
    [`${block}.join`, options.join],
    [`${block}.servers`, options.servers],
    [`${block}.retry_join`, options.retry_join],
    [`${block}.start_join`, options.start_join],
    [`${block}.server_join.retry_join`, options.server_join?.retry_join],
    [`${block}.server_join.start_join`, options.server_join?.start_join],
  ];
  const addresses = lists.flatMap(([path, list = []]) =>
    list.map((text) => formatEndpoint(checks.endpoint(path, text, DEFAULTS.rpcPort))),
  );
  return [...new Set(addresses)];
}

/** Nomad's servers join each other on the gossip port, so files written for Nomad often name that port. */
export function warnOfGossipPorts(addresses: readonly string[]): string[] {
  return addresses
    .filter((address) => address.endsWith(`:${DEFAULTS.serfPort}`))
    .map(
      (address) =>
        `join address ${address} uses Nomad's gossip port; use the server's RPC port (${DEFAULTS.rpcPort}) instead`,
    );
}
