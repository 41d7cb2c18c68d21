// An operator saves a snapshot of a region, and later restores it. The region forgets all that it has recorded since,
// including its votes on which region holds the lease to run a singleton job.
import type { Server } from "@steppe/agent";
import type { Region, World } from "../world/world.ts";

export interface Restore {
  readonly kind: "restore";
  readonly region: string;
  readonly savedMs: number;
}

/** Nothing is restored if no server is available at `savedMs` or at `atMs`. */
export function scheduleRestore(region: Region, world: World, { savedMs, atMs }: Restore & { atMs: number }): void {
  const onServer = (whenMs: number, label: string, act: (server: Server) => Promise<void>) =>
    world.kernel.at(whenMs, `${region.name} ${label}`, () => {
      const { life, server } = region.servers.find(({ serves }) => serves) ?? {};
      const failed = (error: Error) => world.addTrace(`${region.name} cannot ${label}: ${error.message}`);
      if (server !== undefined) life?.post(whenMs, label, () => void act(server).catch(failed));
    });
  let file: readonly Uint8Array[] = [];
  async function* upload() {
    yield* file;
  }
  onServer(savedMs, "save a snapshot", async ({ snapshots }) => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of snapshots.save(true)) chunks.push(chunk.slice());
    file = chunks;
  });
  onServer(atMs, "restore a snapshot", async ({ snapshots }) => void (await snapshots.restore(upload())));
}
