// What is asked of one server of this region: passed on to the one that is meant, which answers it itself.
import { type Call, type Clock, joinAddress, type Service, SteppeError } from "@steppe/model";
import type { Member, ServerCallsDefinition } from "@steppe/proto";
import { type Channels, connectServerCalls } from "@steppe/regions";
import { type SnapshotService, SnapshotUploads } from "@steppe/server";

/** The pieces of the answer. Throws `SteppeError` to refuse. `args`: JSON. */
export type AgentAnswerer = (method: string, args: string, signal: AbortSignal) => AsyncIterable<Uint8Array>;

export interface ServerCallDeps {
  readonly region: string;
  readonly channels: Channels;
  readonly clock: Clock;
  self(): Member;
  /** Of all regions, as judged here. */
  members(): readonly Member[];
  /** gRPC address of the server that leads; empty when there is none. */
  leader(): string;
  readonly answer: AgentAnswerer;
  snapshots(): SnapshotService;
  /** Of an upload. */
  id(): string;
}

export function createServerCalls(deps: ServerCallDeps): Service<ServerCallsDefinition> {
  const { region, channels, self, members } = deps;
  const uploads = new SnapshotUploads({ ...deps, restore: (file) => deps.snapshots().restore(file) });

  /** Undefined: this one. */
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

    async restore(piece, call) {
      const other = elsewhere(piece.Server);
      if (other !== undefined) return await other.restore(piece, call);
      return { Server: self().ID, ...(await uploads.take(piece)) };
    },

    members: async () => ({ Members: [...members()], Brief: false }),
  };
}

function answer(
  { answer, snapshots }: ServerCallDeps,
  { Method, Arguments }: { readonly Method: string; readonly Arguments: string },
  { signal }: Call,
): AsyncIterable<Uint8Array> {
  return Method === "snapshot.save" ? snapshots().save() : answer(Method, Arguments, signal);
}

function addressOf({ Address, GrpcPort }: Member): string {
  return joinAddress(Address, GrpcPort);
}
