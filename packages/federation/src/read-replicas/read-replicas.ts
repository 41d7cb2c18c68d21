// A server's read replicas of other regions. They live in a child process, which this file starts and sends reads to.
// At first the server only keeps recordings: each region's snapshot and log entries, as undecoded bytes. The process
// starts when a read needs it, or when a region is too large or too busy to record. A log that cannot be followed,
// because it is damaged or was replaced, also starts the process. Once started, the process keeps running. A server
// that restarts replays its own journal before it follows other regions.
import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import { pause } from "@steppe/concurrency";
import {
  type Call,
  type Clock,
  isErrorCode,
  isKnownVersion,
  joinAddress,
  type Logger,
  parseRegionVersions,
  regionsToCall,
  roundsPerTurn,
  SteppeError,
} from "@steppe/model";
import type { Member } from "@steppe/proto";
import { type Channels, createChannels, LEFT, type TlsIdentity } from "@steppe/rpc";
import type { ServerSettings } from "@steppe/server";
import { connectFeed } from "./connect-feed.ts";
import type { FromReplicaProcess, ReplicaRead, ToReplicaProcess } from "./messages.ts";
import { Recorder } from "./recorder.ts";
import type { Recording } from "./remote-log.ts";

export interface ReadReplicas {
  /** Returns the encoded response, or undefined if the replica is missing or too stale. Rethrows the read's error. */
  read(read: Omit<ReplicaRead, "timeoutMs">, call: Call): Promise<Uint8Array | undefined>;
  /** Reloads the TLS certificates. */
  reload(): void;
  close(): void;
}

export interface ReadReplicasDeps {
  /** The entry point of the child process. */
  readonly entry: URL;
  readonly config: ServerSettings;
  readonly rpcTls: TlsIdentity | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The servers of all regions; empty while the server starts. */
  members(): readonly Member[];
}

/** How often the member list is polled for new regions and servers. */
const LOOK_MS = 500;
/** The restart delay. Doubles each time that the process exits within `STEADY_MS` of its start. */
const RESTART_MS = 1_000;
const RESTART_MAX_MS = 600_000;
const STEADY_MS = 600_000;

export function keepReadReplicas(deps: ReadReplicasDeps): ReadReplicas {
  return new ReadReplicaProcess(deps);
}

interface OpenRead {
  resolve(bytes: Uint8Array | undefined): void;
  reject(error: Error): void;
}

class ReadReplicaProcess implements ReadReplicas {
  readonly #deps: ReadReplicasDeps;
  readonly #closing = new AbortController();
  readonly #reads = new Map<number, OpenRead>();
  /** By region. Each buffers the region's snapshot and log entries until the child process takes them over. */
  readonly #recorders = new Map<string, { readonly recorder: Recorder; readonly stop: AbortController }>();
  readonly #recording = new AbortController();
  #isNeeded = false;
  #child: ChildProcess | undefined;
  #lastId = 0;

  constructor(deps: ReadReplicasDeps) {
    this.#deps = deps;
    void this.#record();
  }

  read(read: Omit<ReplicaRead, "timeoutMs">, { signal, timeoutMs }: Call): Promise<Uint8Array | undefined> {
    const recording = this.#recorders.get(read.region)?.recorder.recording;
    if (recording !== undefined && recording.ageMs <= read.ageMaxMs) this.#start();
    if (this.#child === undefined) return Promise.resolve(undefined);
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve, reject) => {
      const cancel = () => {
        this.#reads.delete(id);
        this.#send({ kind: "cancel", id });
        reject(signal.reason);
      };
      const settled =
        <T>(settle: (value: T) => void) =>
        (value: T) => {
          signal.removeEventListener("abort", cancel);
          settle(value);
        };
      signal.addEventListener("abort", cancel, { once: true });
      this.#reads.set(id, { resolve: settled(resolve), reject: settled(reject) });
      this.#send({ kind: "read", id, read: { ...read, timeoutMs } });
    });
  }

  reload(): void {
    this.#send({ kind: "reload" });
  }

  close(): void {
    this.#closing.abort();
    this.#recording.abort();
    this.#child?.kill("SIGKILL");
  }

  async #record(): Promise<void> {
    const { config, rpcTls, clock, logger } = this.#deps;
    const { signal } = this.#recording;
    // The recorders use separate connections, so that no forwarded request waits behind a snapshot download.
    let channels: Channels | undefined;
    while (!signal.aborted) {
      for (const region of this.#removedRegions()) {
        this.#recorders.get(region)?.stop.abort();
        this.#recorders.delete(region);
      }
      const unrecorded = [...this.#regions().keys()].filter((region) => !this.#recorders.has(region));
      for (const region of regionsToCall(config.region, unrecorded, () => false, 0)) {
        channels ??= createChannels({ clock, logger, ...(rpcTls && { tls: rpcTls }) });
        const federation = connectFeed(region, () => this.#regions().get(region) ?? [], channels);
        const followed = () => this.#recorders.size;
        const recorder = new Recorder({ config, region, federation, followed, clock, logger });
        const stop = new AbortController();
        this.#recorders.set(region, { recorder, stop });
        void recorder.run(AbortSignal.any([signal, stop.signal])).then(() => stop.signal.aborted || this.#start());
      }
      await pause(clock, LOOK_MS * roundsPerTurn(this.#recorders.size), signal);
    }
    channels?.close();
  }

  #handOverRecordings(): Map<string, Recording> {
    const recordings = new Map<string, Recording>();
    for (const [region, { recorder }] of this.#recorders) {
      const { recording } = recorder;
      if (recording) recordings.set(region, recording);
    }
    this.#recording.abort();
    this.#recorders.clear();
    return recordings;
  }

  #start(): void {
    if (!this.#isNeeded) void this.#run();
    this.#isNeeded = true;
  }

  async #run(): Promise<void> {
    const { clock, logger, config } = this.#deps;
    const { signal } = this.#closing;
    let pauseMs = RESTART_MS;
    while (!signal.aborted) {
      const beganMs = clock.monotonicMs();
      const end = await this.#runProcess().catch((error: Error) => error.message);
      if (signal.aborted) return;
      pauseMs = clock.monotonicMs() - beganMs > STEADY_MS ? RESTART_MS : Math.min(2 * pauseMs, RESTART_MAX_MS);
      const memory = config.federation.memoryBytes;
      const text = "the read-replica process exited; if it ran out of memory, raise federation.memory";
      logger.warn({ end, memory, againInMs: pauseMs }, text);
      await pause(clock, pauseMs, signal);
    }
  }

  /** Resolves with the exit code, the signal or the error. Rejects for failures that `fork` throws, such as ENOMEM. */
  async #runProcess(): Promise<string> {
    const { config, clock } = this.#deps;
    const heap = `--max-old-space-size=${Math.floor(config.federation.memoryBytes / 2 ** 20)}`;
    // The argument only shows in `ps` which server the process belongs to.
    const child = fork(fileURLToPath(this.#deps.entry), [config.dataDir], {
      execArgv: ["--disable-warning=ExperimentalWarning", "--single-threaded-gc", heap],
      serialization: "advanced",
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    this.#child = child;
    const ended = new Promise<string>((resolve) => {
      child.on("error", (error) => resolve(error.message));
      child.once("exit", (code, signal) => resolve(String(signal ?? code)));
    });
    child.on("message", (message: FromReplicaProcess) => this.#take(message));
    const over = new AbortController();
    void ended.then(() => over.abort());
    for (let sent = ""; !over.signal.aborted; ) {
      const regions = this.#regions();
      const removed = this.#removedRegions();
      const text = JSON.stringify([...regions, removed]);
      // Do not send an empty region list: the member list is briefly empty while the server restarts.
      if (text !== sent && regions.size > 0) this.#send({ kind: "regions", regions });
      if (text !== sent) this.#send({ kind: "removed", regions: removed });
      sent = text;
      await pause(clock, LOOK_MS, over.signal);
    }
    this.#child = undefined;
    for (const { resolve } of this.#reads.values()) resolve(undefined);
    this.#reads.clear();
    return await ended;
  }

  /** gRPC addresses of the servers of each followed region. Failed servers are included, since they may be back. */
  #regions(): Map<string, string[]> {
    const { config, members } = this.#deps;
    const { follow } = config.federation;
    const regions = new Map<string, string[]>();
    for (const { Region, Status, Address, GrpcPort } of members()) {
      const isFollowed = follow === undefined || follow.includes("*") || follow.includes(Region);
      if (Region === config.region || Status === LEFT || !isFollowed) continue;
      regions.set(Region, [...(regions.get(Region) ?? []), joinAddress(Address, GrpcPort)]);
    }
    return regions;
  }

  #removedRegions(): string[] {
    const [self] = this.#deps.members();
    return [...parseRegionVersions(self?.Tags.regions)].flatMap(([region, it]) => (isKnownVersion(it) ? [] : region));
  }

  #send(message: ToReplicaProcess): void {
    // A failure to send is ignored: the process has exited, which `#runProcess` handles. A child that failed to start
    // for lack of file descriptors has no `send`.
    if (this.#child?.connected) this.#child.send(message, () => undefined);
  }

  #take(message: FromReplicaProcess): void {
    if (message.kind === "loaded") {
      this.#send({ kind: "begin", config: this.#deps.config, recordings: this.#handOverRecordings() });
      return;
    }
    if (message.kind === "log") {
      this.#deps.logger[message.level](message.fields, message.message);
      return;
    }
    const read = this.#reads.get(message.id);
    this.#reads.delete(message.id);
    if (message.kind === "answer") read?.resolve(message.bytes);
    else if (message.kind === "none") read?.resolve(undefined);
    else read?.reject(new SteppeError(isErrorCode(message.code) ? message.code : "internal", message.message));
  }
}
