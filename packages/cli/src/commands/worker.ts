import { loadConfig, runWorker } from "@steppe/agent";
import { command } from "../command.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { LOG_FLAGS } from "../shared-flags.ts";

export const worker = command({
  usage: "worker -config PATH [options]",
  description: `Runs a scheduling worker until SIGINT or SIGTERM. A worker takes evaluations from its region's leader,
  computes placements on its own replica of the state, and submits plans. You can run one per spare CPU core:
  conflicts between plans are resolved in log order.`,
  flags: {
    config: flag.texts(
      "PATH",
      "Agent configuration file or directory; repeatable. The worker uses its name, region and nats options.",
    ),
    name: flag.text("NAME", "Name of this worker, unique in its region."),
    region: flag.text("NAME", "Region of this worker. Default: global."),
    nats: flag.list("URL", "URL of a NATS server of the region; repeatable."),
    "http-port": flag.number("PORT", "Port on which to serve /v1/metrics; 0 picks a free port. Default: none."),
    ...LOG_FLAGS,
  },
  maxNames: 0,
  async run({ flags }) {
    if (flags.config.length === 0 && flags.nats.length === 0) throw new UsageError("-config or -nats is required");
    const overrides = {
      worker: true,
      ...(flags.name !== undefined && { name: flags.name }),
      ...(flags.region !== undefined && { region: flags.region }),
      ...(flags.nats.length > 0 && { natsServers: flags.nats }),
      ...(flags["log-level"] !== undefined && { logLevel: flags["log-level"] }),
      ...(flags["log-json"] && { logJson: true }),
      others: [["-http-port", ["worker", "http_port"], flags["http-port"]]] as const,
    };
    return await runWorker(await loadConfig(flags.config, overrides));
  },
});
