import { type Channels, createServerClient } from "@steppe/rpc";
import type { Feed } from "./feed.ts";

/** A client that fetches the region's snapshot and log entries from whichever of its servers responds. */
export function connectFeed(region: string, addresses: () => readonly string[], channels: Channels): Feed {
  return createServerClient(() => connectedFirst(addresses(), region, channels), region, channels).federation;
}

/** Sorts connected addresses first. If none is connected, dials all, so that the first server to return is used. */
function connectedFirst(addresses: readonly string[], region: string, channels: Channels): readonly string[] {
  const isReady = (address: string) => channels.to(address, region).state === "ready";
  const ready = addresses.filter(isReady);
  if (ready.length === 0) for (const address of addresses) channels.to(address, region).warm();
  return [...ready, ...addresses.filter((address) => !ready.includes(address))];
}
