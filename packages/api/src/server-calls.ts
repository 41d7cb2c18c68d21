// Calls addressed to one specific server of this region. Any other server forwards them to that server.
import { type Call, type Clock, joinAddress, type Service, SteppeError } from "@steppe/model";
import type { Member, ServerCallRequest, ServerCallsDefinition } from "@steppe/proto";
import { type Channels, connectServerCalls } from "@steppe/rpc";
import { type SnapshotService, SnapshotUploads } from "@steppe/server";

/** Handles a call on this agent, and yields the response in chunks. `args` is JSON. Throws `SteppeError`. */
export type AgentAnswerer = (method: string, args: string, signal: AbortSignal) => AsyncIterable<Uint8Array>;

export interface ServerCallDeps {
  readonly region: string;
  readonly channels: Channels;
  readonly clock: Clock;
  self(): Member;
  /** The servers of all regions, with their status as this server sees it. */
  members(): readonly Member[];
  /** The leader's gRPC address; empty if there is no leader. */
  leader(): string;
  readonly answer: AgentAnswerer;
  snapshots(): SnapshotService;
  /** Generates an ID for a snapshot upload. */
  id(): string;
}

export function createServerCalls(deps: ServerCallDeps): Service<ServerCallsDefinition> {
  const { region, channels, self, members } = deps;
  const uploads = new SnapshotUploads({ ...deps, restore: (file) => deps.snapshots().restore(file) });

  /** Connects to the wanted server; undefined if that is this server. */
  const elsewhere = (wanted: string): Service<ServerCallsDefinition> | undefined => {
    if (wanted === "" || wanted === self().Name || wanted === self().ID) return undefined;
    const leader = wanted === "leader" ? deps.leader() : "";
    if (wanted === "leader" && leader === "") throw new SteppeError("no-leader", "No cluster leader");
    const found = members().find(
      (it) => it.Region === region && (it.Name === wanted || it.ID === wanted || addressOf(it) === leader),
    );
    if (found === undefined) throw new SteppeError("not-found", `unknown Nomad server ${wanted}`);
    if (found.Name === self().Name) return undefined;
    return connectServerCalls(addressOf(found), region, channels);
  };

  return {
    async *open(request, call) {
      const other = request.Local ? undefined : elsewhere(request.Server);
      if (other !== undefined) yield* other.open({ ...request, Local: true }, call);
      else for await (const Data of answer(deps, request, call)) yield { Data };
    },

    async restore(chunk, call) {
      const other = elsewhere(chunk.Server);
      if (other !== undefined) return await other.restore(chunk, call);
      return { Server: self().ID, ...(await uploads.take(chunk)) };
    },

    members: async () => ({ Members: [...members()], Brief: false }),
  };
}

function answer(
  { answer, snapshots }: ServerCallDeps,
  { Method, Arguments, Query }: ServerCallRequest,
  { signal }: Call,
): AsyncIterable<Uint8Array> {
  return Method === "snapshot.save" ? snapshots().save(Query?.AllowStale) : answer(Method, Arguments, signal);
}

function addressOf({ Address, GrpcPort }: Member): string {
  return joinAddress(Address, GrpcPort);
}
