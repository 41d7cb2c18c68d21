import { loadConfig, runWorker } from "@steppe/agent";
import { command } from "../command.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { LOG_FLAGS } from "../shared-flags.ts";

export const worker = command({
  usage: "worker -config PATH [options]",
  description: `Runs a scheduling worker until SIGINT or SIGTERM: it takes evaluations from the leader of its
  region, places allocations on its own copy of the state, and submits plans. Run as many as there
  are cores to spare; they settle races in the log.`,
  flags: {
    config: flag.list("PATH", "Configuration as of the agent: name, region and nats are used. Repeatable."),
    name: flag.text("NAME", "Name of this worker; unique in its region."),
    region: flag.text("NAME", "Region."),
    nats: flag.list("URL", "NATS server of the region; repeatable."),
    ...LOG_FLAGS,
  },
  maxNames: 0,
  async run({ flags }) {
    if (flags.config.length === 0 && flags.nats.length === 0) throw new UsageError("-config or -nats is needed");
    const overrides = {
      worker: true,
      ...(flags.name !== undefined && { name: flags.name }),
      ...(flags.region !== undefined && { region: flags.region }),
      ...(flags.nats.length > 0 && { natsServers: flags.nats }),
      ...(flags["log-level"] !== undefined && { logLevel: flags["log-level"] }),
      ...(flags["log-json"] && { logJson: true }),
    };
    return await runWorker(await loadConfig(flags.config, overrides));
  },
});
