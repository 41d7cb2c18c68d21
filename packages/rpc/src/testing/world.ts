// Test fixtures for this package: stub services, loopback servers, and proxies that degrade a link.
import { createConnection, createServer, type Server, type Socket } from "node:net";
import { pause } from "@steppe/concurrency";
import { type Call, type Clock, silentLogger } from "@steppe/model";
import { Member } from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import { createStepClock, DEADLINE_MS, type StepClock } from "@steppe/runtime/internal";
import { type Channels, createChannels } from "../channels.ts";
import { createForward, type Forward } from "../forwarding/forward-client.ts";
import { createGrpcServer, type GrpcServer, type Implementations } from "../grpc-server.ts";
import { createDirectory, type Directory } from "../members/directory.ts";
import { type AnyMethod, type AnyStream, mapRegionServices, type RegionServices } from "../region-services.ts";

export const clock = createClock();
export const random = createRandom();
const PACE_MS = 20;

/** Region services that implement only the given methods, such as `jobs.get`. All others fail. */
export function services(
  methods: Record<string, (request: never, call: Call) => Promise<object> | AsyncIterable<object>>,
): RegionServices {
  const unexpected = (service: string, method: string) => new Error(`unexpected call of ${service}.${method}`);
  return mapRegionServices(
    (service, method) => {
      const given = methods[`${service}.${method}`] as AnyMethod | undefined;
      return given ?? (() => Promise.reject(unexpected(service, method)));
    },
    (service, method) => {
      const given = methods[`${service}.${method}`] as unknown as AnyStream | undefined;
      if (given !== undefined) return given;
      return () => {
        throw unexpected(service, method);
      };
    },
  );
}

export function member(name: string, region: string, fields: Partial<Member> = {}): Member {
  return Member.create({
    Name: name,
    Region: region,
    Address: "127.0.0.1",
    Incarnation: 1,
    Status: "alive",
    ...fields,
  });
}

export function call(fields: Partial<Call> = {}): Call {
  return { signal: new AbortController().signal, timeoutMs: DEADLINE_MS, ...fields };
}

/** Runs cleanup tasks in reverse order of registration. */
export class Cleanup {
  #tasks: (() => Promise<void> | void)[] = [];

  add(task: () => Promise<void> | void): void {
    this.#tasks.push(task);
  }

  async run(): Promise<void> {
    for (const task of this.#tasks.splice(0).reverse()) await task();
  }
}

export async function serve(
  cleanup: Cleanup,
  implementations: Implementations,
  logger = silentLogger,
): Promise<GrpcServer> {
  const server = await createGrpcServer({ host: "127.0.0.1", port: 0, clock, logger }, implementations);
  cleanup.add(() => server.close(0));
  return server;
}

export function connect(cleanup: Cleanup, time: Clock = clock): Channels {
  const channels = createChannels({ clock: time, logger: silentLogger });
  cleanup.add(() => channels.close());
  return channels;
}

export interface Caller {
  readonly forward: Forward;
  readonly directory: Directory;
}

/** A server of region `us` that knows servers of region `eu` at these ports, in this order. */
export function caller(cleanup: Cleanup, euPorts: readonly number[], { time = clock }: { time?: Clock } = {}): Caller {
  const channels = connect(cleanup, time);
  const directory = createDirectory({ self: member("us-1.us", "us"), slackMs: channels.slackMs });
  const members = euPorts.map((port, index) => member(`eu-${index + 1}.eu`, "eu", { GrpcPort: port, Heartbeat: 1 }));
  directory.merge(members, time.monotonicMs());
  const first = { ...random, fraction: () => 0 };
  const self = { region: "us" };
  const forward = createForward({ self, directory, channels, clock: time, random: first, logger: silentLogger });
  return { forward, directory };
}

/** Starts a plain TCP listener that passes each socket to `onConnection`. Resolves with its port. */
export function listenTcp(cleanup: Cleanup, onConnection: (socket: Socket) => void): Promise<number> {
  const sockets = new Set<Socket>();
  const server: Server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => {});
    onConnection(socket);
  });
  cleanup.add(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return new Promise((resolve) => {
    server.listen(0, "127.0.0.1", () => resolve((server.address() as { port: number }).port));
  });
}

/** A port that refuses connections: it belongs to an obsolete service, and binding it needs root. */
export const REFUSING_PORT = 1;

/** Advances the clock in small steps, and lets socket I/O run after each step. */
export async function pass(clock: StepClock, ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= 50) await clock.advance(Math.min(leftMs, 50));
}

/**
 * A clock that advances by itself, never faster than real time, and only while this process runs. Socket I/O runs
 * between any two steps, so a busy machine cannot cause a timeout.
 */
export function pacedClock(cleanup: Cleanup): Clock {
  const time = createStepClock();
  const stop = new AbortController();
  async function run(): Promise<void> {
    while (!stop.signal.aborted) await Promise.all([pause(clock, PACE_MS, stop.signal), time.advance(PACE_MS)]);
  }
  const running = run();
  cleanup.add(() => {
    stop.abort();
    return running;
  });
  return time;
}

/** A TCP proxy to `port`. After `freeze` it forwards nothing but keeps connections open, like a suspended process. */
export async function freezableProxy(cleanup: Cleanup, port: number): Promise<{ port: number; freeze(): void }> {
  let frozen = false;
  const proxyPort = await listenTcp(cleanup, (near) => {
    const far = createConnection({ host: "127.0.0.1", port });
    far.on("error", () => {});
    cleanup.add(() => void far.destroy());
    near.on("data", (bytes) => frozen || far.write(bytes));
    far.on("data", (bytes) => frozen || near.write(bytes));
  });
  return {
    port: proxyPort,
    freeze() {
      frozen = true;
    },
  };
}

/** A TCP proxy to `port` that adds `delayMs` in each direction. Data from a muted end is dropped. */
export async function longLine(
  cleanup: Cleanup,
  port: number,
  delayMs: number,
): Promise<{ port: number; mute(end: "near" | "far"): void }> {
  const muted = new Set<string>();
  const linePort = await listenTcp(cleanup, (near) => {
    const far = createConnection({ host: "127.0.0.1", port, noDelay: true });
    near.setNoDelay();
    far.on("error", () => {});
    cleanup.add(() => void far.destroy());
    const pass = (end: string, from: Socket, to: Socket) =>
      from.on("data", (bytes) => muted.has(end) || setTimeout(() => to.writable && to.write(bytes), delayMs));
    pass("near", near, far);
    pass("far", far, near);
  });
  return { port: linePort, mute: (end) => void muted.add(end) };
}

/** A TCP proxy to `port`, limited to `rate` bytes a second each way, with backpressure. Drops data from a muted end. */
export async function slowLine(
  cleanup: Cleanup,
  port: number,
  rate: number,
  time: Clock,
): Promise<{ port: number; mute(end: "near" | "far"): void }> {
  const muted = new Set<string>();
  const linePort = await listenTcp(cleanup, (near) => {
    const far = createConnection({ host: "127.0.0.1", port, noDelay: true });
    far.on("error", () => {});
    cleanup.add(() => void far.destroy());
    const pass = (end: string, from: Socket, to: Socket) =>
      from.on("data", (bytes: Buffer) => {
        from.pause();
        void time.after((1000 * bytes.length) / rate).then(() => {
          if (!muted.has(end) && to.writable) to.write(bytes);
          from.resume();
        });
      });
    pass("near", near, far);
    pass("far", far, near);
  });
  return { port: linePort, mute: (end) => void muted.add(end) };
}

export function deferred<T = void>() {
  return Promise.withResolvers<T>();
}
