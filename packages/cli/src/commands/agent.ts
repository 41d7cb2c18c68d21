import { loadConfig, runAgent } from "@steppe/agent";
import { command } from "../command.ts";
import { type Flags, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { LOG_FLAGS } from "../shared-flags.ts";

const FLAGS = {
  dev: flag.switch(
    "Server, worker and node agent in one process on 127.0.0.1. Keeps nothing unless -data-dir is given.",
  ),
  config: flag.list(
    "PATH",
    "Configuration file (HCL or JSON, as Nomad's agent reads them), or a folder of them. Later ones win.",
  ),
  name: flag.text("NAME", "Name of this agent; unique in its region."),
  node: flag.text("NAME", "Same as -name."),
  region: flag.text("NAME", 'Region; "global" unless set.'),
  dc: flag.text("NAME", 'Datacenter; "dc1" unless set.'),
  "data-dir": flag.text("PATH", "Where everything durable is kept."),
  bind: flag.text("ADDRESS", "Address to listen on."),
  "http-port": flag.number("PORT", "HTTP API; 4646 unless set, 0 = any free port."),
  "rpc-port": flag.number("PORT", "gRPC; 4647 unless set, 0 = any free port."),
  server: flag.switch("Be a server."),
  client: flag.switch("Be a node agent."),
  join: flag.list("ADDRESS", "gRPC address of a server of any region; repeatable."),
  servers: flag.list("ADDRESS", "gRPC address of a server, for a node agent; repeatable."),
  "node-class": flag.text("NAME", "Class of this node."),
  nats: flag.list(
    "URL",
    `NATS server of this region; repeatable. Without one, a server keeps its log in its data directory and is
    the only one of its region.`,
  ),
  ...LOG_FLAGS,
};

export const agent = command({
  usage: "agent -dev | -config PATH [-config PATH …] [options]",
  description: "Runs an agent until SIGINT or SIGTERM, on which it leaves cleanly.",
  flags: FLAGS,
  maxNames: 0,
  async run({ flags }) {
    if (!flags.dev && flags.config.length === 0 && !flags.server && !flags.client) {
      throw new UsageError("say -dev, or -config with a file or folder, or -server or -client with -data-dir");
    }
    const read = () => loadConfig(flags.config, overridesOf(flags));
    return await runAgent(await read(), read);
  },
});

function overridesOf(flags: Flags<typeof FLAGS>) {
  const set = <T>(value: T | undefined, name: string) => (value === undefined ? {} : { [name]: value });
  const many = (value: readonly string[], name: string) => (value.length === 0 ? {} : { [name]: value });
  return {
    ...(flags.dev && { dev: true }),
    ...(flags.server && { server: true }),
    ...(flags.client && { client: true }),
    ...(flags["log-json"] && { logJson: true }),
    ...set(flags.name ?? flags.node, "name"),
    ...set(flags.region, "region"),
    ...set(flags.dc, "datacenter"),
    ...set(flags["data-dir"], "dataDir"),
    ...set(flags.bind, "bind"),
    ...set(flags["log-level"], "logLevel"),
    ...set(flags["node-class"], "nodeClass"),
    ...many(flags.join, "join"),
    ...many(flags.servers, "servers"),
    ...many(flags.nats, "natsServers"),
    ports: { ...set(flags["http-port"], "http"), ...set(flags["rpc-port"], "rpc") },
  };
}
