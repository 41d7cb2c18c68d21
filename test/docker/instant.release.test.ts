// When the processes of several containers last ran, compared with the instant that an outage reports.
import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ContainerCluster, until } from "@steppe/cluster";
import { beforeAll, expect, test } from "vitest";
import { newFolder } from "../chaos/databases/example.ts";
import { prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";

const SERVICES = ["a", "b", "c", "d"];

beforeAll(() => prepareCompose());

/** In each service, a child of the first process appends to a file every 10 ms, as a database's background writer does. */
async function startWriters(lossyDisks: boolean) {
  const folder = newFolder();
  const service = (name: string) => ({
    image: REDIS_IMAGE,
    command: ["sh", "-c", `mkfifo /idle; while :; do echo >>/ticks/${name}; read -t 0.01 <>/idle; done & wait`],
    labels: { "steppe.region": "us" },
    restart: "always",
    volumes: ["./ticks:/ticks"],
  });
  const compose = join(folder, "compose.yaml");
  writeFileSync(compose, JSON.stringify({ services: Object.fromEntries(SERVICES.map((it) => [it, service(it)])) }));
  const composeMounts = { "./ticks": "shared" } as const;
  const cluster = await ContainerCluster.start({ regions: ["us"], natsNodes: 0, lossyDisks, compose, composeMounts });
  const lastTicks = (): number[] => SERVICES.map((it) => statSync(join(folder, "ticks", it)).mtimeMs);
  return {
    [Symbol.asyncDispose]: () => cluster.close(),
    /** Resolves with the time from the reported instant to each service's last tick. */
    async ticksAfter(kind: string): Promise<number[]> {
      const startMs = Date.now();
      await until("all services write", () => lastTicks().every((ms) => ms > startMs));
      const performed = await cluster.performTogether(SERVICES.map((it) => `${kind} ${it}`));
      const instantMs = Date.parse(performed[0]?.stoppedAt ?? "");
      const delays = lastTicks().map((ms) => Math.floor(ms - instantMs));
      console.log(`${kind}: the last ticks, in ms after the instant: ${delays.join(", ")}`);
      expect(instantMs).toBeGreaterThan(startMs);
      for (const { fault } of performed) await cluster.undo(fault?.id ?? 0);
      return delays;
    },
  };
}

test("with the emulator, no container's process runs after an outage's reported instant", async () => {
  await using writers = await startWriters(true);
  for (const kind of ["crash", "power-loss", "freeze"])
    expect(Math.max(...(await writers.ticksAfter(kind))), kind).toBeLessThanOrEqual(0);
});

test("without the emulator, a crash reports an instant at which a container has exited", async () => {
  await using writers = await startWriters(false);
  expect(Math.min(...(await writers.ticksAfter("crash")))).toBeLessThanOrEqual(0);
});
