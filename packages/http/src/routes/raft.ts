// What clients know as Raft's: here the copies of the region's log.

import { readOptions } from "@steppe/api";
import { quote, SteppeError } from "@steppe/model";
import type { AgentRoute } from "./access.ts";

export const removePeerRoute: AgentRoute = {
  route: "DELETE /v1/operator/raft/peer",
  summary: "Remove a replica of the log: refused, because NATS manages them",
  access: "delegated",
  async handle(request) {
    const { id = "", address = "" } = request.params;
    if (id === "" && address === "") {
      const text = "Must specify either ?id with the server's ID or ?address with IP:port of peer to remove";
      throw new SteppeError("invalid", text);
    }
    if (id !== "" && address !== "") throw new SteppeError("invalid", "Must specify only one of ?id or ?address");
    const Query = readOptions(request);
    const { Replicas } = await request.needs.services.operator.log({ Query }, request);
    const [kind, wanted] = id === "" ? ["address", address] : ["id", id];
    if (!Replicas.some(({ Name }) => Name === wanted)) {
      throw new SteppeError("refused", `${kind} ${quote(wanted)} was not found in the Raft configuration`);
    }
    const text = "the log's replicas are NATS servers, which NATS removes itself: nats server raft peer-remove";
    throw new SteppeError("refused", text);
  },
};
