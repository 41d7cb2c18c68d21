// Relays requests between two other regions, and reports which relays this server can use itself.
//
// A request with `Relay` set never enters this region's API. So it is not run, queued or served from a read replica
// here, and it is forwarded with its original token and request ID.

import { type AnyMethod, type AnyStream, mapRegionServices, type RegionServices } from "../region-services.ts";
import { createForward, type ForwardOptions } from "./forward-client.ts";
import { noPathToRegion } from "./route.ts";

export interface Relay {
  /**
   * Wraps the local region's services, `own`, so that a request with `Relay` set is forwarded to its target region
   * instead. Calls `onRelayed` for each such request.
   */
  serve(own: RegionServices, onRelayed: () => void): RegionServices;
  /** Offers to relay to each of `regions` that this server is connected to. Call this about once a second. */
  offer(regions: readonly string[]): void;
  /** Whether a relay to the region is available, even if the direct link works. */
  hasRelay(region: string): boolean;
  /** Whether requests for the region currently use a relay, because there is no direct connection. */
  isRelayed(region: string): boolean;
}

interface Marks {
  readonly Region?: string;
  readonly Relay?: boolean | undefined;
}

export function createRelay(options: ForwardOptions, isEnabled: boolean): Relay {
  const { directory, channels, clock } = options;
  const forward = createForward(options, "relay");
  const isReady = (address: string, region: string) => channels.to(address, region).state === "ready";
  const isConnected = (region: string) =>
    directory.servers(region, clock.monotonicMs()).some(({ address }) => isReady(address, region));
  const hasRelay = (region: string) =>
    directory.relays(region, clock.monotonicMs()).some((relay) => isReady(relay.address, relay.region));

  return {
    serve(own, onRelayed) {
      const servicesFor = (request: Marks & { Query?: Marks; Write?: Marks }) => {
        const { Region = "", Relay } = request.Query ?? request.Write ?? request;
        if (!Relay) return own;
        if (!isEnabled || !directory.knows(Region)) throw noPathToRegion();
        onRelayed();
        return forward(Region);
      };
      const methodFor = <Method>(request: object, service: keyof RegionServices, name: string) =>
        (servicesFor(request)[service] as Record<string, unknown>)[name] as Method;
      return mapRegionServices(
        (service, name) => async (request, call) => await methodFor<AnyMethod>(request, service, name)(request, call),
        (service, name) => (request, call) => methodFor<AnyStream>(request, service, name)(request, call),
      );
    },
    offer(regions) {
      if (isEnabled) directory.offerRelay(regions.filter((it) => it !== options.self.region && isConnected(it)));
    },
    hasRelay,
    isRelayed: (region) => hasRelay(region) && !isConnected(region),
  };
}
