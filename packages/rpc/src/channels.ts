// A pool of channels to servers by address, with one timer loop that checks all their deadlines.
import { boundedCache, type Clock, type Logger } from "@steppe/model";
import { Channel, type ServerChannel } from "./channel.ts";
import { HostLookups } from "./host-lookups.ts";
import { RoundTripEstimator } from "./round-trip.ts";
import type { TlsIdentity } from "./tls-identity.ts";

/** How often deadlines are checked, and so how late a timeout may fire. */
const TICK_MS = 100;
/** The round trips to about 2,000 servers are kept. */
const ROUND_TRIPS_BYTES_MAX = 2 ** 20;
const ROUND_TRIP_BYTES = 400;

export interface Channels {
  /**
   * The channel to `host:port`, which connects on first use. With TLS, the certificate must be that of a server of
   * `region` (any region if undefined). The `streams` lane is a second connection, so calls do not wait behind a
   * download.
   */
  to(address: string, region: string | undefined, lane?: "calls" | "streams"): ServerChannel;
  /** What the link to `host:port` adds to a timeout. The channels add it to their calls themselves. */
  slackMs(address: string): number;
  /** Fails all calls. No channel may be used afterwards. */
  close(): void;
}

export function createChannels(options: {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tls?: TlsIdentity;
  /** Called with the size of each unary response before it is decoded. What it throws fails the call. */
  readonly checkResponse?: (bytes: number) => void;
}): Channels {
  const { clock, logger, tls } = options;
  // Servers come and go, so a channel lives only while it is in use or a caller holds it.
  const channels = new Map<string, WeakRef<Channel>>();
  const inUse = new Set<Channel>();
  const collected = new FinalizationRegistry<string>((key) => {
    if (channels.get(key)?.deref() === undefined) channels.delete(key);
  });
  const roundTrips = boundedCache<RoundTripEstimator>(ROUND_TRIPS_BYTES_MAX, () => ROUND_TRIP_BYTES);
  const lookups = new HostLookups(clock);
  const closing = new AbortController();
  let isWatching = false;

  function tick(nowMs: number, lateMs: number): void {
    for (const channel of inUse) {
      channel.tick(nowMs, lateMs);
      if (channel.isUnused) inUse.delete(channel);
    }
  }

  /** Runs only while a channel is in use: an idle server without peers would wake ten times a second for nothing. */
  async function watch(): Promise<void> {
    isWatching = true;
    for (let previousMs = clock.monotonicMs(); inUse.size > 0; ) {
      await clock.after(TICK_MS, closing.signal);
      const nowMs = clock.monotonicMs();
      const lateMs = Math.max(0, nowMs - previousMs - 2 * TICK_MS);
      previousMs = nowMs;
      tick(nowMs, lateMs);
    }
    isWatching = false;
  }

  function onUse(channel: Channel): void {
    inUse.add(channel);
    if (isWatching) return;
    watch().catch((error) => {
      if (!closing.signal.aborted) logger.error({ err: error }, "stopped monitoring connections to other servers");
    });
  }

  return {
    to(address, anyOrRegion, lane = "calls") {
      // Without TLS the region is not verified, so all callers of an address can share one channel.
      const region = tls === undefined ? undefined : anyOrRegion;
      const key = `${region ?? ""} ${address} ${lane}`;
      let channel = channels.get(key)?.deref();
      if (channel === undefined) {
        const roundTrip = roundTrips.get(address) ?? new RoundTripEstimator(clock);
        roundTrips.set(address, roundTrip);
        channel = new Channel({ address, region, roundTrip }, clock, tls, lookups, onUse, options.checkResponse);
        channels.set(key, new WeakRef(channel));
        collected.register(channel, key);
        if (closing.signal.aborted) channel.close();
      }
      return channel;
    },
    slackMs: (address) => roundTrips.get(address)?.slackMs ?? 0,
    close() {
      closing.abort();
      for (const channel of channels.values()) channel.deref()?.close();
    },
  };
}
