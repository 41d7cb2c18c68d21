// This server as a relay between two other regions, and what it knows of the relays of others.
//
// A request with the relay mark never enters this region's API. So it is not run, queued or served from a read replica
// here, and it goes on with the token and the request ID that it came with.
import { createForward, type ForwardOptions } from "./forward-client.ts";
import { type AnyMethod, type AnyStream, mapRegionServices, type RegionServices } from "./region-services.ts";
import { noPathToRegion } from "./route.ts";

export interface Relay {
  /** `own`, except that requests with the relay mark are passed on. `onRelayed` is called for each of those. */
  serve(own: RegionServices, onRelayed: () => void): RegionServices;
  /** Offers to relay to those of the regions to which this server is connected. To be called about once a second. */
  offer(regions: readonly string[]): void;
  /** Whether requests for the region can go through a third one, needed or not. */
  hasRelay(region: string): boolean;
  /** Whether they have to. */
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
