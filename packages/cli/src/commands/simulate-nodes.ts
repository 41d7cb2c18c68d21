import { runSimulatedNodes } from "@steppe/agent";
import { command } from "../command.ts";
import { assignmentOf, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { LOG_FLAGS } from "../shared-flags.ts";

export const simulateNodes = command({
  usage: "simulate-nodes -servers ADDRESS -count N [options]",
  description: `Simulates many nodes in one process, for load tests. The nodes register, send heartbeats and report
  their allocations as running, but run no tasks. After SIGINT or SIGTERM they miss their heartbeats and are marked
  down.

  Task order, status and health follow the same rules as on a node agent. A task exits according to run_for and
  exit_code in its config, and is not restarted. Health is reported immediately, as if all checks passed.`,
  flags: {
    servers: flag.list("ADDRESS", "gRPC address (host:port) of a server; repeatable. Required."),
    count: flag.number("N", "Number of nodes. Default: 10."),
    cpu: flag.number("MHZ", "CPU of each node. Default: 16000."),
    memory: flag.number("MB", "Memory of each node. Default: 32768."),
    disk: flag.number("MB", "Disk space of each node. Default: 102400."),
    datacenters: flag.list("A,B", "Datacenters, assigned to the nodes round-robin. Default: dc1."),
    classes: flag.list("A,B", "Node classes, assigned to the nodes round-robin."),
    "node-pool": flag.text("NAME", 'Node pool of the nodes. Default: "default".'),
    attributes: flag.list("K=V,K=V", "Additional attributes of each node."),
    seed: flag.text("HEX", "Seed of 32 hexadecimal digits; the same seed produces the same node IDs. Default: random."),
    ...LOG_FLAGS,
  },
  maxNames: 0,
  async run({ flags }) {
    if (flags.servers.length === 0) throw new UsageError("-servers is required");
    if (flags.seed !== undefined && !/^[0-9a-f]{32}$/i.test(flags.seed)) {
      throw new UsageError(`-seed must be 32 hexadecimal digits, got "${flags.seed}"`);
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
