// A machine that has joined with a token may act only as the node with its ID. So it cannot outlive its removal under
// another ID, and a node's secret is of no use on another machine.
import { type Call, SteppeError } from "@steppe/model";
import type { NodeIdentity } from "@steppe/proto";
import type { NodeAgentsService, PeerCall } from "@steppe/rpc";

type NodeIds<Request> = (request: Request) => readonly string[];

const one: NodeIds<{ readonly Node?: NodeIdentity | undefined }> = ({ Node }) => (Node ? [Node.NodeID] : []);
const many: NodeIds<{ readonly Nodes: readonly NodeIdentity[] }> = ({ Nodes }) => Nodes.map(({ NodeID }) => NodeID);

export function asOwnNodeOnly(service: NodeAgentsService): NodeAgentsService {
  return {
    register: unary(service.register, ({ Nodes }) => Nodes.map(({ ID }) => ID)),
    heartbeat: unary(service.heartbeat, many),
    watchAllocations: stream(service.watchAllocations, many),
    updateAllocations: unary(service.updateAllocations, many),
    reportAllocations: unary(service.reportAllocations, many),
    takeRequests: stream(service.takeRequests, one),
    answer: unary(service.answer, one),
    signIdentity: unary(service.signIdentity, one),
    renewLease: unary(service.renewLease, one),
    drain: unary(service.drain, one),
  };
}

function unary<Q, R>(method: (request: Q, call: Call) => Promise<R>, idsOf: NodeIds<NoInfer<Q>>): typeof method {
  return async (request, call) => {
    check(idsOf(request), call);
    return await method(request, call);
  };
}

function stream<Q, R>(method: (request: Q, call: Call) => AsyncIterable<R>, idsOf: NodeIds<NoInfer<Q>>): typeof method {
  return (request, call) => {
    check(idsOf(request), call);
    return method(request, call);
  };
}

function check(nodeIds: readonly string[], { names }: PeerCall): void {
  const own = names?.find((it) => it.machineId !== undefined)?.machineId;
  const other = own && nodeIds.find((id) => id !== own);
  if (other !== undefined)
    throw new SteppeError("permission-denied", `machine ${own} may act only as its own node, not as node ${other}`);
}
