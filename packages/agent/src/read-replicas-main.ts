import { serveFromReplica } from "@steppe/api";
import {
  connectFeed,
  type FromReplicaProcess,
  type LogLevel,
  ReadReplica,
  type ReplicaRead,
  type ToReplicaProcess,
} from "@steppe/federation";
import { JoinedMachine, MachineFolder } from "@steppe/machines";
import { type Logger, SteppeError } from "@steppe/model";
import { createChannels, withRestOfWait } from "@steppe/rpc";
import { createClock, createRandom, LiveHeap } from "@steppe/runtime";
import { lowerPriority } from "@steppe/runtime/lower-priority";
import { createReader, HeapGuard, HeapRefusal } from "@steppe/server";
import type { AgentConfig } from "./config/index.ts";
import { openTls, reloadTls } from "./tls.ts";

// An error keeps the objects of its stack alive, and grpc-js makes one for each open stream. A replica that was dropped
// or rebuilt would stay in memory for as long as the connection that it opened.
Error.stackTraceLimit = 0;

const clock = createClock();
const random = createRandom();
const logger: Logger = { ...at("debug"), ...at("info"), ...at("warn"), ...at("error"), child: () => logger };
const heap = new HeapGuard(new LiveHeap("`federation.memory`"), clock, logger);
const readReplicas = new Map<string, { readonly readReplica: ReadReplica; readonly stop: AbortController }>();
let regions: ReadonlyMap<string, readonly string[]> = new Map();
let removed: readonly string[] = [];
const reads = new Map<number, AbortController>();
const restored = Promise.withResolvers<void>();
let reload = async (): Promise<void> => undefined;

// A terminal signals the whole process group, but the server decides when this process exits.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => undefined);
// The IPC channel disconnects when the parent server exits.
process.on("disconnect", () => process.exit(0));
process.on("message", (message: ToReplicaProcess<AgentConfig>) => {
  if (message.kind === "begin") void begin(message);
  else if (message.kind === "read") void read(message.id, message.read);
  else if (message.kind === "cancel") reads.get(message.id)?.abort(new Error("the read was cancelled"));
  else if (message.kind === "reload") void reload();
  else if (message.kind === "removed") removed = message.regions;
  else regions = message.regions;
});

const askedMs = clock.monotonicMs();
send({ kind: "loaded" });

async function begin({ config, recordings }: ToReplicaProcess<AgentConfig> & { kind: "begin" }): Promise<void> {
  const machine = config.joined ? new JoinedMachine(new MachineFolder(config.dataDir)) : undefined;
  const tls = config.tls?.rpc ? await openTls(config, machine?.ownerOf) : undefined;
  reload = async () => {
    if (tls === undefined) return;
    machine?.roster.refresh();
    tls.closeUnknown();
    await reloadTls(config, tls, logger);
  };
  machine?.roster.refresh();
  const channels = createChannels({ clock, logger, ...(tls && { tls }) });
  const add = (region: string) => {
    const federation = connectFeed(region, () => regions.get(region) ?? [], channels);
    const followed = () => readReplicas.size;
    const readReplica = new ReadReplica({ config, region, federation, followed, heap, clock, random, logger });
    const stop = new AbortController();
    readReplicas.set(region, { readReplica, stop });
    return { readReplica, run: () => void readReplica.run(stop.signal) };
  };
  for (const [region, recording] of recordings) {
    const { readReplica, run } = add(region);
    await readReplica.restore({ ...recording, askedMs });
    run();
  }
  restored.resolve();
  // Lower the priority only after restoring, because a read may be waiting for this process to start.
  lowerPriority();
  for (;;) {
    regions = new Map([...regions].filter(([region]) => !removed.includes(region)));
    for (const region of regions.keys()) if (!readReplicas.has(region)) add(region).run();
    for (const region of removed) {
      readReplicas.get(region)?.stop.abort();
      if (readReplicas.delete(region)) logger.info({ region }, "read replica dropped");
    }
    await clock.after(LOOK_MS);
  }
}

/** How often the process checks for regions to start or stop following. */
const LOOK_MS = 250;

async function read(id: number, asked: ReplicaRead): Promise<void> {
  const controller = new AbortController();
  reads.set(id, controller);
  try {
    const bytes = await answer(asked, controller.signal).catch((error: unknown) => {
      // With `max_stale`, the region itself has yet to be asked.
      if (!(error instanceof HeapRefusal && Number.isFinite(asked.ageMaxMs))) throw error;
      return undefined;
    });
    send(bytes === undefined ? { kind: "none", id } : { kind: "answer", id, bytes });
  } catch (error) {
    const { code, message } =
      error instanceof SteppeError
        ? error
        : { code: "internal", message: "internal error in the read-replica process" };
    if (!(error instanceof SteppeError) && !controller.signal.aborted)
      logger.error({ err: error }, "a read from a read replica failed");
    send({ kind: "refusal", id, code, message });
  } finally {
    reads.delete(id);
  }
}

/** Returns undefined if the region has no read replica, or the replica is staler than the caller accepts. */
async function answer(asked: ReplicaRead, signal: AbortSignal): Promise<Uint8Array | undefined> {
  await restored.promise;
  const readReplica = readReplicas.get(asked.region)?.readReplica;
  if (readReplica === undefined || readReplica.ageMs > asked.ageMaxMs) return undefined;
  const beganMs = clock.monotonicMs();
  return await readReplica.serve(signal, (replica, held) => {
    const reader = createReader(replica, clock, () => random.fraction());
    const request = withRestOfWait(asked.request, clock.monotonicMs() - beganMs);
    return serveFromReplica(reader, { ...asked, request }, held, heap);
  });
}

function send(message: FromReplicaProcess): void {
  process.send?.(message);
}

function at<Level extends LogLevel>(level: Level): Record<Level, Logger[Level]> {
  const forward = (fields: object, message: string) => send({ kind: "log", level, fields, message });
  return { [level]: forward } as Record<Level, Logger[Level]>;
}
