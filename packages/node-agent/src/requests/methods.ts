// The node API's methods, keyed by the names under which servers forward users' requests.
import { type Clock, fromJson, own, quote, SteppeError } from "@steppe/model";
import type { HostVolume, NodeCall } from "@steppe/proto";
import type { AllocRunner } from "../alloc/runner.ts";
import type { VolumeAction } from "../volumes/dynamic-volumes.ts";
import { packDisk } from "../volumes/previous-disk.ts";
import { argumentsOf, flagOf, numberOf, textOf, textsOf } from "./arguments.ts";
import { type ExecOptions, execInTask } from "./exec.ts";
import { describeFile, listFiles, readFile, type StreamOptions, streamFile } from "./files.ts";
import { streamLogs } from "./logs.ts";
import type { CallContext, RequestHandler } from "./request-server.ts";

/** What the methods need of the agent. */
export interface NodeAccess {
  readonly clock: Clock;
  readonly disableRemoteExec: boolean;
  find(allocId: string): AllocRunner | undefined;
  /** Garbage-collects the given terminal allocation, or all terminal allocations. */
  collect(allocId?: string): Promise<void>;
  /** Handles the `agent.*` methods, which concern the process rather than the node. `args` is JSON. */
  agent?(method: string, args: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
  hostStats(): object;
  /** Resolves once the change is registered with the servers. */
  changeVolume(action: VolumeAction, volume: HostVolume): Promise<void>;
  metadata(): object;
  /** A null value removes the key. Resolves once the change is registered with the servers. */
  setMetadata(changes: Readonly<Record<string, string | null>>): Promise<object>;
}

type Fields = Readonly<Record<string, unknown>>;
type Method = (access: NodeAccess, args: Fields, context: CallContext, allocId: string) => AsyncIterable<Uint8Array>;

const METHODS: Readonly<Record<string, Method>> = {
  "fs.ls": (access, args, _context, id) => once(() => listFiles(rootOf(access, id), textOf(args, "path"))),
  "fs.stat": (access, args, _context, id) => once(() => describeFile(rootOf(access, id), textOf(args, "path"))),
  "fs.read": (access, args, { signal }, id) =>
    readFile(rootOf(access, id), textOf(args, "path"), numberOf(args, "offset"), numberOf(args, "limit"), signal),
  "fs.stream": (access, args, { signal }, id) =>
    streamFile(rootOf(access, id), textOf(args, "path"), streamOptions(args), access.clock, signal),
  "fs.logs": (access, args, { signal }, id) => {
    const stream = textOf(args, "type") === "stderr" ? "stderr" : "stdout";
    const source = requestsOf(access, id).logSource(textOf(args, "task"), stream);
    return streamLogs(source, streamOptions(args), access.clock, signal);
  },
  "alloc.stats": (access, args, _context, id) => once(async () => requestsOf(access, id).stats(textOf(args, "task"))),
  "alloc.snapshot": (access, _args, _context, id) => diskOf(runnerOf(access, id)),
  "alloc.checks": (access, _args, _context, id) =>
    once(async () => runnerOf(access, id).hooks.services.checks.results()),
  "alloc.pending": (access, _args, { signal }, id) => once(async () => requestsOf(access, id).pending(signal)),
  "alloc.restart": (access, args, _context, id) =>
    once(async () => requestsOf(access, id).restart(textOf(args, "task"), flagOf(args, "all"))),
  "alloc.signal": (access, args, _context, id) =>
    once(async () => requestsOf(access, id).signal(textOf(args, "signal"), textOf(args, "task"))),
  "alloc.gc": (access, _args, _context, id) =>
    once(async () => {
      const runner = runnerOf(access, id);
      if (!runner.terminal) throw new SteppeError("refused", "allocation not eligible for GC: it is not terminal");
      await access.collect(runner.id);
    }),
  "alloc.exec": (access, args, context, id) => {
    const { process } = execRequestsOf(access, id).exec(
      textOf(args, "task"),
      textsOf(args, "command"),
      flagOf(args, "tty"),
    );
    return execInTask(process, context, execOptions(args));
  },
  "alloc.action": (access, args, context, id) => {
    const [task, action, job] = [textOf(args, "task"), textOf(args, "action"), textOf(args, "job")];
    const { process } = execRequestsOf(access, id).runAction(task, action, job, flagOf(args, "tty"));
    return execInTask(process, context, execOptions(args));
  },
  "alloc.pause": (access, _args, _context, id) =>
    once(async () => {
      runnerOf(access, id);
      throw new SteppeError("refused", "Enterprise only");
    }),
  "node.stats": (access) => once(async () => access.hostStats()),
  "node.gc": (access) => once(async () => access.collect()),
  "node.metadata": (access) => once(async () => access.metadata()),
  "node.set-metadata": (access, args) => once(() => access.setMetadata(metaOf(args))),
  "volume.create": volumeMethod("create"),
  "volume.register": volumeMethod("register"),
  "volume.delete": volumeMethod("delete"),
};

function volumeMethod(action: VolumeAction): Method {
  return (access, args) => once(() => access.changeVolume(action, fromJson("HostVolume", args)));
}

/** Returns a handler that dispatches each call to its method. */
export function createRequestHandler(access: NodeAccess): RequestHandler {
  return async function* ({ Method, AllocID, Arguments }: NodeCall, context: CallContext) {
    if (Method.startsWith("agent.") && access.agent !== undefined) {
      yield* access.agent(Method, Arguments, context.signal);
      return;
    }
    const method = own(METHODS, Method);
    if (method === undefined) throw new SteppeError("refused", `Unknown rpc method: ${quote(Method)}`);
    yield* method(access, argumentsOf(Arguments), context, AllocID);
  };
}

/** Yields the result as one JSON chunk, or nothing if the result is undefined. */
async function* once(make: () => Promise<unknown>): AsyncGenerator<Uint8Array, void> {
  const value = await make();
  if (value !== undefined) yield Buffer.from(JSON.stringify(value));
}

function runnerOf(access: NodeAccess, allocId: string): AllocRunner {
  const runner = access.find(allocId);
  if (runner === undefined) throw new SteppeError("not-found", `Unknown allocation ${quote(allocId)}`);
  return runner;
}

/** Streams the allocation's ephemeral disk, after waiting for its tasks to end so that the files no longer change. */
async function* diskOf(runner: AllocRunner): AsyncGenerator<Uint8Array, void> {
  await runner.ended;
  const group = runner.job.TaskGroups.find(({ Name }) => Name === runner.assigned.TaskGroup);
  yield* packDisk({ root: runner.root, tasks: (group?.Tasks ?? []).map(({ Name }) => Name) });
}

function requestsOf(access: NodeAccess, allocId: string): AllocRunner["requests"] {
  return runnerOf(access, allocId).requests;
}

function execRequestsOf(access: NodeAccess, allocId: string): AllocRunner["requests"] {
  if (!access.disableRemoteExec) return requestsOf(access, allocId);
  throw new SteppeError("permission-denied", "Permission denied: this node has client.disable_remote_exec set");
}

function rootOf(access: NodeAccess, allocId: string): string {
  return runnerOf(access, allocId).root;
}

function execOptions(args: Fields): ExecOptions {
  return { acknowledge: flagOf(args, "acknowledge"), numbered: flagOf(args, "numbered") };
}

function streamOptions(args: Fields): StreamOptions {
  return {
    offset: numberOf(args, "offset"),
    fromEnd: textOf(args, "origin") === "end",
    follow: flagOf(args, "follow"),
    plain: flagOf(args, "plain"),
  };
}

function metaOf({ meta }: Fields): Record<string, string | null> {
  if (typeof meta !== "object" || meta === null) return {};
  return Object.fromEntries(Object.entries(meta).map(([key, value]) => [key, value === null ? null : String(value)]));
}
