// Writes for regions that cannot be reached: those that this region keeps for others, and those that others hand over.
import { isRefusal } from "@steppe/control";
import { type Call, type Clock, type RegionServices, type Service, SteppeError } from "@steppe/model";
import type { FederationDefinition, OwedWrite, QueuedWrite, QueuedWriteTakeRequest } from "@steppe/proto";
import { type AnyMethod, REGION_DEFINITIONS } from "@steppe/regions";
import { catchUp, type Reader, type Replica, settled, type Writer } from "@steppe/server";
import type { Callers } from "../access/callers.ts";
import { methodOf } from "../access/guard.ts";
import { QUEUED_WRITES } from "../lists/listings.ts";
import { createPager } from "../lists/paging.ts";

export interface QueuedWritesParts {
  readonly reader: Reader;
  readonly writer: Writer;
  readonly replica: Replica;
  readonly callers: Callers;
  readonly clock: Clock;
  /** Whether all servers of the region know such writes. */
  keepsWrites(): boolean;
  /** Of this region, for those who may. */
  services(): RegionServices;
}

type Methods = Pick<Service<FederationDefinition>, "queuedWrites" | "removeQueuedWrite" | "takeQueuedWrite">;

interface RequestType {
  encode(message: object): { finish(): Uint8Array };
  decode(bytes: Uint8Array): object;
}

/** Not: what holds secrets, which would lie in the log of a region that has no use for them. */
const KEPT = ["jobs", "deployments", "allocations", "nodes", "namespaces", "nodePools"] as const;
const NO_WRITES: ReadonlySet<string> = new Set(["plan", "validate", "takeCopy"]);

/** Requests of the writes that are kept for other regions, by method: `jobs.register`. */
export const KEPT_WRITES: ReadonlyMap<string, RequestType> = new Map(
  KEPT.flatMap((service) =>
    Object.entries(REGION_DEFINITIONS[service].methods).flatMap(([name, { requestType }]) => {
      const isWrite = "Write" in requestType.decode(new Uint8Array(0)) && !NO_WRITES.has(name);
      return isWrite ? [[`${service}.${name}`, requestType as RequestType] as const] : [];
    }),
  ),
);

export function createQueuedWrites(parts: QueuedWritesParts): Methods {
  const { reader, writer, replica, callers, clock } = parts;
  const { view } = reader;

  const ownOf = (options: { readonly AuthToken: string } | undefined, { access }: Call) => {
    if (access === undefined || access.isManagement) return () => true;
    const accessor = callers.of(options?.AuthToken ?? "").token?.AccessorID ?? "";
    return ({ AccessorID }: OwedWrite) => AccessorID === accessor;
  };

  const carryOut = async ({ Write, Method, Request, CallerToken }: QueuedWriteTakeRequest, call: Call) => {
    if ((Write?.WaitUntil ?? 0) <= clock.wallNs()) throw new SteppeError("refused", "it expired before it came");
    const type = KEPT_WRITES.get(Method);
    if (type === undefined) throw new SteppeError("invalid", `${Method} is no write that is kept for other regions`);
    const [service, name] = Method.split(".") as [keyof RegionServices, string];
    const method = methodOf<AnyMethod>(parts.services(), service, name);
    await method({ ...type.decode(Request), Write: { ...Write, AuthToken: CallerToken } }, call);
  };

  return {
    async queuedWrites({ Query, ID }, call) {
      const page = createPager(Query, QUEUED_WRITES);
      const isOwn = ownOf(Query, call);
      const { value, meta } = await reader.read(Query, call, { kind: "table", id: "queued-writes" }, () => {
        const index = view.indexes.changedAt("queued-writes");
        const all = [...view.queuedWrites.values()].filter(isOwn).map(({ Queued }) => Queued as QueuedWrite);
        const isAsked = (it: QueuedWrite) => (ID === "" ? it.ID.startsWith(Query?.Prefix ?? "") : it.ID === ID);
        return { changedAt: index, index, value: page(all, isAsked) };
      });
      return { Writes: value.items, Meta: { ...meta, NextToken: value.next } };
    },

    async removeQueuedWrite({ Write, ID }, call) {
      await catchUp(replica, false, call.timeoutMs, clock);
      const owed = view.queuedWrites.get(ID);
      if (owed === undefined || !ownOf(Write, call)(owed)) throw new SteppeError("not-found", "queued write not found");
      const value = { Term: 0, ID, Status: "", StatusDescription: "" };
      const { Index } = await writer.write(Write, call, { $case: "MoveQueuedWrite", value });
      return { Index };
    },

    /**
     * An earlier attempt may have done it: what came of that is the answer, whatever would be said today. It may also be
     * on its way still, so a refusal goes to the log in its turn, and what gets there first holds.
     */
    async takeQueuedWrite({ Write, Method, Request, CallerToken }, call) {
      const { RequestID = "", Fingerprint = "" } = Write ?? {};
      if (!parts.keepsWrites()) throw new SteppeError("no-quorum", "not all servers of the region are upgraded");
      await catchUp(replica, false, call.timeoutMs, clock);
      const known = replica.state.outcomeOf(RequestID);
      if (known !== undefined) return { Index: settled(known, Fingerprint).Index };
      try {
        await carryOut({ Write, Method, Request, CallerToken }, call);
        return { Index: replica.state.outcomeOf(RequestID)?.Index ?? 0 };
      } catch (error) {
        if (!isRefusal(error)) throw error;
        const Refusal = { Code: error.code, Message: error.message };
        const { Index } = await writer.write(Write, call, { $case: "RefuseQueuedWrite", value: { Refusal } });
        return { Index };
      }
    },
  };
}
