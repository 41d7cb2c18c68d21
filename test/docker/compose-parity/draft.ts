// A project that is still being generated.
import type { SeededRandom } from "../../../packages/sim/src/kernel/random.ts";

export interface Draft {
  /** A service refers only to earlier ones, so there is no cycle. */
  readonly services: Service[];
  /** The file's other top-level keys. */
  readonly top: Record<string, unknown>;
}

export interface Service {
  readonly name: string;
  readonly region: string | undefined;
  readonly replicas: number;
  readonly body: Record<string, unknown>;
}

/** The earlier services whose namespaces or volumes the service may share: no fault could separate the two. */
export function neighboursOf(service: Service, { services }: Draft): Service[] {
  return services.slice(0, services.indexOf(service)).filter((it) => it.region === service.region && it.replicas === 1);
}

export function some<T>(random: SeededRandom, items: readonly T[], probability: number): T[] {
  return items.filter(() => random.chance(probability));
}

export function shuffled<T>(random: SeededRandom, items: readonly T[]): T[] {
  const left = [...items];
  return items.flatMap(() => left.splice(random.below(left.length), 1));
}
