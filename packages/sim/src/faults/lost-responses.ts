/**
 * Loses the responses to requests that have taken effect, so that the senders repeat them. A crash or a partition
 * rarely falls between the effect and the response.
 */
import type { SeededRandom } from "../kernel/random.ts";
import type { RegionShape } from "../world/world.ts";
import { drawWindow } from "./episodes.ts";
import type { Fault } from "./faults.ts";

export interface LostResponses {
  readonly kind: "lost-responses";
  /** The region whose servers respond. */
  readonly region: string;
  /** The probability that the connection breaks instead. */
  readonly share: number;
  /** Spares the responses to nodes and to other servers. */
  readonly onlyToClients?: boolean;
}

/** Each region may lose responses of its servers, and acknowledgements of its log. */
export function drawLostResponses(
  random: SeededRandom,
  regions: readonly RegionShape[],
  fromMs: number,
  untilMs: number,
): Fault[] {
  const when = () => drawWindow(random, fromMs, untilMs);
  return regions.flatMap(({ name: region }) => {
    const faults: Fault[] = [];
    if (random.chance(0.85))
      faults.push({ kind: "lost-responses", region, share: random.between(0.15, 0.5), ...when() });
    if (random.chance(0.3)) faults.push({ kind: "bad-log", region, ackLoss: random.between(0.2, 1), ...when() });
    return faults;
  });
}
