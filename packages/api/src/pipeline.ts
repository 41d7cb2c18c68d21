// Every call of the API passes these steps in this order, whether it came by HTTP, by gRPC or from another region.
// Each step reads one policy of the method's declaration, and either responds or calls the next step.
//
//   1. queue          a write for another region waits behind queued writes, or is queued   `queueable`
//   2. fan out        `region=*` becomes one call for each region                           `merged`
//   3. read replica   a stale read of another region may be served by its read replica      `fromReplica`
//   4. forward        a call for another region leaves by gRPC, and begins again there
//   5. catch up       a write waits for its turn, and sees all acknowledged writes            `isOptimistic`
//   6. authorize      the token is checked; with ACLs off, the `acl` service is refused     `access`
//   7. authoritative  the authoritative region takes writes to shared objects, e.g. roles   `authoritative`
//   8. handle                                                                               `handle`
//
// Streams have steps 2, 4, 6 and 8. A write takes all its steps within one span (`trace-writes.ts`).
// Before step 1, the secret of joined servers is taken out of other callers' requests (`server-secret.ts`).

import type { Access } from "@steppe/access";
import { type Queued, readFromRegionOrReplica, sendOrQueue } from "@steppe/federation";
import { type Call, type RegionServices, SECOND, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import { routeRequest } from "@steppe/rpc";
import type { Caller } from "./access/callers.ts";
import { authorized, whileAuthorized } from "./access/guard.ts";
import { isForAllRegions, readAllRegions, refuseAllRegions } from "./all-regions.ts";
import { type Api, servicesOf } from "./api.ts";
import { ListCall, ReadCall, WriteCall } from "./calls.ts";
import { onCurrentState } from "./current-state.ts";
import { withFingerprint } from "./fingerprint.ts";
import { type ApiRequest, type ApiResponse, destinationOf, tokenOf } from "./messages.ts";
import type { Streaming, Unary } from "./method.ts";
import { METHODS } from "./methods.ts";
import { type ApiDeps, createRegion, type Region } from "./region.ts";
import { traceWrite } from "./trace-writes.ts";

export function createPipeline(deps: ApiDeps): Api {
  const secret = deps.joined?.secret;
  const api: Api = {
    call: (method, request, call) =>
      traceWrite(here, method, request, call, (it) => queue(here, method, withFingerprint(method, request), it)),
    stream: (method, request, call) => stream(here, method, request, call),
  };
  // A write that another region queued arrives inside `takeQueuedWrite`, so it skips the earlier steps and enters at
  // the authorize step.
  const here: Region = createRegion(deps, servicesOf(api), (name, bytes, Write, call) => {
    const method = METHODS.get(name);
    if (method?.kind !== "write" || !method.queueable) throw new SteppeError("invalid", `${name} cannot be queued`);
    const AuthToken = secret?.ofUser(Write.AuthToken) ?? Write.AuthToken;
    const request = { ...method.requestType.decode(bytes), Write: { ...Write, AuthToken } };
    return traceWrite(here, method, request, call, (it) => authorize(here, method, request, it));
  });
  if (secret === undefined) return api;
  return {
    call: (method, request, call) => api.call(method, secret.screen(request, call), call),
    stream: (method, request, call) => api.stream(method, secret.screen(request, call), call),
  };
}

/** `access` is set only after the authorize step, and only if access control is on. */
type Step<OtherResult = never> = <Request extends ApiRequest, Response extends ApiResponse>(
  here: Region,
  method: Unary<Request, Response>,
  request: Request,
  call: Call,
  access?: Access,
) => Promise<Response | OtherResult>;

/** This step comes first, because it is the only one that can return `Queued` instead of a response. */
const queue: Step<Queued> = async (here, method, request, call) => {
  const send = (sent: typeof request) => fanOut(here, method, sent, call);
  const region = otherRegion(here, request);
  if (region === undefined || method.kind !== "write" || !method.queueable) return await send(request);
  const checkCaller = async () => {
    const caller = await callerOf(here, request);
    if (caller === undefined) return "";
    method.access(caller.access, request, here.view);
    caller.access.requireGlobal();
    return caller.token?.AccessorID ?? "";
  };
  const subject = method.queueable.subject(request);
  return await sendOrQueue(here, { region, method, request, call, send, subject, checkCaller });
};

const fanOut: Step = (here, method, request, call) => {
  if (!isForAllRegions(request)) return readReplica(here, method, request, call);
  return readAllRegions(here.allRegions, method, request, call, async (region, query, held) =>
    readReplica(here, method, { ...request, Query: { ...query, Region: region } }, held),
  );
};

const readReplica: Step = (here, method, request, call) => {
  const send = (sent: typeof request) => forward(here, method, sent, call);
  const region = otherRegion(here, request);
  const readReplicas = "fromReplica" in method && method.fromReplica ? here.readReplicas : undefined;
  if (region === undefined || readReplicas === undefined || !request.Query?.AllowStale) return send(request);
  const callerAccess = async () => (await callerOf(here, request))?.access;
  return readFromRegionOrReplica(
    { readReplicas, callerAccess, clock: here.clock },
    { region, method, request, call, send },
    request.Query,
  );
};

const forward: Step = (here, method, request, call) => {
  const remote = remoteServices(here, request);
  if (remote === undefined) return catchUp(here, method, request, call);
  const send = (sent: Call) => method.callOn(remote, request, sent);
  const isShared = (method.kind === "read" || method.kind === "list") && request.Query?.MinQueryIndex === 0;
  return isShared ? here.sharedReads.read(method.name, request, call, send) : send(call);
};

const catchUp: Step = (here, method, request, call) => {
  if (method.kind !== "write") return authorize(here, method, request, call);
  const write = () => onCurrentState(here, method, request, call, (region, it) => authorize(region, method, it, call));
  // Votes and deliveries of other regions, and an operator's repairs, do not wait behind clients.
  return method.http === false || method.worksWithoutQuorum ? write() : here.writeQueue.run(call, write);
};

const authorize: Step = (here, method, request, call) => {
  if (here.config.acl.enabled) {
    return authorized(here, method, request, call, (it, access) => authoritative(here, method, it, call, access));
  }
  if (method.name.startsWith("acl.") && method.name !== "acl.ownToken")
    throw new SteppeError("invalid", "ACL support disabled");
  // Without access control, regions share no objects, so skip the step that forwards writes to the authoritative
  // region.
  return handle(here, method, request, call);
};

const authoritative: Step = async (here, method, request, call, access) => {
  const { config, reader, view } = here;
  const { authoritativeRegion } = config.acl;
  const policy = method.kind === "write" && authoritativeRegion !== config.region && method.authoritative;
  if (policy === false || !policy.when(request, here)) {
    return await handle(here, method, request, call, access);
  }
  const Query = QueryOptions.create({ MinQueryIndex: view.index, MaxQueryTime: SECOND, AllowStale: true });
  const response = await method.callOn(here.forward(authoritativeRegion), request, call);
  await policy.readBack?.(request, new ReadCall(reader, { Query }, call, access), response, here);
  return response;
};

const handle: Step = (here, method, request, call, access) => {
  const given = [here.reader, request, call, access] as const;
  if (method.kind === "write") return method.handle(request, new WriteCall(here.writer, ...given), here);
  if (method.kind === "list") return method.handle(request, new ListCall(method, ...given), here);
  return method.handle(request, new ReadCall(...given), here);
};

function stream<Request extends ApiRequest, Chunk>(
  here: Region,
  method: Streaming<Request, Chunk>,
  request: Request,
  call: Call,
): AsyncIterable<Chunk> {
  if (isForAllRegions(request)) return (method.merged || refuseAllRegions)(here.allRegions, request, call);
  const remote = remoteServices(here, request);
  if (remote !== undefined) return method.callOn(remote, request, call);
  const run = (checked: Call) => method.handle(request, checked, here);
  return here.config.acl.enabled ? whileAuthorized(here, method.access, request, call, run) : run(call);
}

/** The known region, reachable or not, to forward the request to. Undefined if there is none. */
function otherRegion({ config, regions }: Region, request: ApiRequest): string | undefined {
  const { region, forwarded } = destinationOf(request);
  return region !== "" && region !== config.region && !forwarded && regions.knows(region) ? region : undefined;
}

/** Undefined for a request that this region handles. Throws `no-path-to-region`. */
function remoteServices(here: Region, request: ApiRequest): RegionServices | undefined {
  const route = routeRequest(destinationOf(request), here.config, here.regions);
  if (route.kind === "refuse") throw route.error;
  return route.kind === "local" ? undefined : here.forward(route.region);
}

/** Resolves the caller by this region's ACLs; undefined if ACLs are off. Rejects for a token unknown here. */
async function callerOf({ config, callers }: Region, request: ApiRequest): Promise<Caller | undefined> {
  return config.acl.enabled ? await callers.identify(tokenOf(request)) : undefined;
}
