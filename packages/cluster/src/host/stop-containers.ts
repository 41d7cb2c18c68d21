// Stops several containers as close to simultaneously as Docker allows: one CLI call sends all requests in parallel.
import type { RunningContainer } from "../running.ts";
import { docker, dockerLines, pauseContainer } from "./docker.ts";

/** Resolves with false if a container may still run: a rootless engine on cgroups v1 cannot pause at all. */
export async function pauseTogether(containers: readonly RunningContainer[]): Promise<boolean> {
  const retries = await onEachEngine(containers, (engine, ids) =>
    docker(...engine, "pause", ...ids).then(
      () => [],
      () => Promise.allSettled(ids.map((id) => pauseContainer(id, {}, engine))),
    ),
  );
  return retries.every((it) => it.status === "fulfilled" || /not running|no such container/i.test(String(it.reason)));
}

/** Resolves with the time of the first exit. Undefined after an error, as when a container had already exited. */
export async function killTogether(containers: readonly RunningContainer[]): Promise<Date | undefined> {
  const startMs = Date.now();
  const exits = await onEachEngine(containers, async (engine, ids) => {
    await docker(...engine, "kill", ...ids);
    const endMs = Date.now();
    const times = await dockerLines(...engine, "inspect", "--format={{.State.FinishedAt}}", ...ids);
    // Ignore exit times outside the call's duration, because Docker in a virtual machine has its own clock.
    return times.map(Date.parse).map((ms) => (ms >= startMs && ms <= endMs ? ms : endMs));
  }).catch(() => undefined);
  return exits && new Date(Math.min(...exits));
}

async function onEachEngine<T>(
  containers: readonly RunningContainer[],
  call: (engine: readonly string[], ids: readonly string[]) => Promise<readonly T[]>,
): Promise<T[]> {
  const engines = new Map(containers.map(({ engine = [] }) => [String(engine), engine]));
  const idsOn = (key: string): string[] =>
    containers.flatMap(({ id, engine = [] }) => (String(engine) === key ? id : []));
  return (await Promise.all([...engines].map(([key, engine]) => call(engine, idsOn(key))))).flat();
}
