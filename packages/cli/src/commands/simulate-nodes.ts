import { runSimulatedNodes } from "@steppe/agent";
import { command } from "../command.ts";
import { assignmentOf, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { LOG_FLAGS } from "../shared-flags.ts";

export const simulateNodes = command({
  usage: "simulate-nodes -servers ADDRESS -count N [options]",
  description: `Registers N nodes from one process, keeps them alive by heartbeats and reports their allocations
  running, without running anything. Ends with SIGINT or SIGTERM; the nodes are then missed.

  Task order, status and health follow the node agent's rules. Tasks end as run_for and exit_code in
  their config say and are not restarted; health is reported at once, as if all checks passed.`,
  flags: {
    servers: flag.list("ADDRESS", "gRPC address (host:port) of a server; repeatable."),
    count: flag.number("N", "Nodes. Default 10."),
    cpu: flag.number("MHZ", "CPU of each. Default 16000."),
    memory: flag.number("MB", "Memory of each. Default 32768."),
    disk: flag.number("MB", "Disk of each. Default 102400."),
    datacenters: flag.list("A,B", "Given to the nodes in turn. Default dc1."),
    classes: flag.list("A,B", "Node classes, given in turn."),
    "node-pool": flag.text("NAME", 'Default "default".'),
    attributes: flag.list("K=V,K=V", "Further attributes of each node."),
    seed: flag.text("HEX", "32 hexadecimal digits: the same ones make the same node IDs."),
    ...LOG_FLAGS,
  },
  maxNames: 0,
  async run({ flags }) {
    if (flags.servers.length === 0) throw new UsageError("-servers is needed");
    if (flags.seed !== undefined && !/^[0-9a-f]{32}$/i.test(flags.seed)) {
      throw new UsageError("-seed needs 32 hexadecimal digits");
    }
    return await runSimulatedNodes({
      servers: flags.servers,
      count: flags.count ?? 10,
      cpu: flags.cpu ?? 16_000,
      memoryMb: flags.memory ?? 32_768,
      diskMb: flags.disk ?? 102_400,
      datacenters: flags.datacenters,
      classes: flags.classes,
      nodePool: flags["node-pool"] ?? "default",
      attributes: Object.fromEntries(flags.attributes.map((text) => assignmentOf("attributes", text))),
      ...(flags.seed !== undefined && { seed: Buffer.from(flags.seed, "hex") }),
      logLevel: flags["log-level"] ?? "info",
      logJson: flags["log-json"],
    });
  },
});
