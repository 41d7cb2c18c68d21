import { type ConfigOverrides, loadConfig, runAgent } from "@steppe/agent";
import { command } from "../command.ts";
import { assignmentOf, type Flag, type Flags, UsageError } from "../command-line.ts";
import { flag, section } from "../flag.ts";
import { print } from "../output/print.ts";
import { LOG_FLAGS } from "../shared-flags.ts";

/** Flags that each set one option of the configuration files, by its block and name. */
const OPTION_FLAGS = {
  "acl-enabled": ["acl.enabled", flag.toggle],
  "acl-replication-token": ["acl.replication_token", text("SECRET")],
  "authoritative-region": ["server.authoritative_region", text("NAME")],
  "bootstrap-expect": ["server.bootstrap_expect", (description: string) => flag.number("N", description)],
  encrypt: ["server.encrypt", text("KEY")],
  "retry-join": ["server.retry_join", (description: string) => flag.list("ADDRESS", description)],
  "node-pool": ["client.node_pool", text("NAME")],
  "network-interface": ["client.network_interface", text("NAME")],
  "alloc-dir": ["client.alloc_dir", text("PATH")],
  "state-dir": ["client.state_dir", text("PATH")],
  "host-volumes-dir": ["client.host_volumes_dir", text("PATH")],
  "host-volume-plugin-dir": ["client.host_volume_plugin_dir", text("PATH")],
  "consul-address": ["consul.address", text("ADDRESS")],
  "consul-token": ["consul.token", text("SECRET")],
  "consul-ssl": ["consul.ssl", flag.toggle],
  "consul-verify-ssl": ["consul.verify_ssl", flag.toggle],
  "consul-ca-file": ["consul.ca_file", text("PATH")],
  "consul-cert-file": ["consul.cert_file", text("PATH")],
  "consul-key-file": ["consul.key_file", text("PATH")],
  "consul-auto-advertise": ["consul.auto_advertise", flag.toggle],
  "consul-client-auto-join": ["consul.client_auto_join", flag.toggle],
  "consul-server-auto-join": ["consul.server_auto_join", flag.toggle],
  "vault-enabled": ["vault.enabled", flag.toggle],
  "vault-address": ["vault.address", text("URL")],
  "vault-token": ["vault.token", text("SECRET")],
  "vault-namespace": ["vault.namespace", text("NAME")],
  "vault-create-from-role": ["vault.create_from_role", text("NAME")],
  "vault-ca-file": ["vault.ca_file", text("PATH")],
  "vault-cert-file": ["vault.cert_file", text("PATH")],
  "vault-key-file": ["vault.key_file", text("PATH")],
  "vault-tls-server-name": ["vault.tls_server_name", text("NAME")],
  "vault-tls-skip-verify": ["vault.tls_skip_verify", flag.toggle],
} as const;

function text(placeholder: string): (description: string) => Flag {
  return (description) => flag.text(placeholder, description);
}

const FLAGS = {
  dev: flag.switch(
    `Development mode: run a server, a worker and a node agent in one process on 127.0.0.1, which is also the
    address that tasks get. State is not persisted unless -data-dir is set.`,
  ),
  config: flag.texts(
    "PATH",
    `Configuration file in Nomad's HCL or JSON format, or a directory of such files; repeatable. Later files
    override earlier ones.`,
  ),
  name: flag.text("NAME", "Name of this agent, unique in its region. Default: the host name."),
  node: flag.text("NAME", "Same as -name."),
  region: flag.text("NAME", "Region of this agent. Default: global."),
  dc: flag.text("NAME", "Datacenter of this agent. Default: dc1."),
  "data-dir": flag.text("PATH", "Directory for the agent's persistent state."),
  bind: flag.text(
    "ADDRESS",
    "Address to listen on. Default: 127.0.0.1; with ACLs and TLS, or -insecure, and without -dev, 0.0.0.0.",
  ),
  insecure: flag.switch(
    "Listen on an address other than loopback without ACLs and TLS. Anyone who reaches it has full control.",
  ),
  "http-port": flag.number("PORT", "Port of the HTTP API; 0 picks a free port. Default: 4646."),
  "rpc-port": flag.number("PORT", "Port for gRPC; 0 picks a free port. Default: 4647."),
  server: flag.switch("Run as a server."),
  client: flag.switch("Run as a node agent, which Nomad calls a client."),
  join: flag.list("ADDRESS", "gRPC address of a server to join, in any region; repeatable."),
  servers: flag.list("ADDRESS", "gRPC address of a server that the node agent connects to; repeatable."),
  "node-class": flag.text("NAME", "Node class of this node."),
  nats: flag.list(
    "URL",
    `URL of an external NATS server for this region; repeatable. Default: the server stores the log itself, alone
    or replicated across the servers of -bootstrap-expect.`,
  ),
  meta: flag.texts("NAME=VALUE", "Set a metadata key of this node; repeatable."),
  ...LOG_FLAGS,
  ...section(
    "Overrides of configuration options",
    Object.fromEntries(
      Object.entries(OPTION_FLAGS).map(([name, [option, make]]) => [name, make(`Sets ${option}.`)]),
    ) as object as Record<never, Flag>,
  ),
};

export const agent = command({
  usage: "agent -dev | -config PATH [-config PATH …] [options]",
  description: `Runs an agent: a server, a node agent, or both. SIGINT or SIGTERM shuts it down gracefully, and a
  second signal ends it immediately. SIGHUP reloads the configuration. Flags override the configuration files.`,
  flags: FLAGS,
  maxNames: 0,
  async run({ flags }) {
    if (!flags.dev && flags.config.length === 0 && !flags.server && !flags.client) {
      throw new UsageError(
        "one of -dev, -config, -server or -client is required; -server and -client also need -data-dir",
      );
    }
    if (flags.dev) (await import("../api/login.ts")).pauseLogin();
    return await runAgent(async () => {
      const loaded = await loadConfig(flags.config, overridesOf(flags));
      if (loaded.config.server.enabled || loaded.config.client.enabled) return loaded;
      throw new UsageError("the configuration enables only a worker: run it with `steppe worker -config PATH`");
    });
  },
});

export const validate = command({
  usage: "config validate PATH …",
  description: "Validates agent configuration files, or directories of them, without starting an agent.",
  flags: {},
  async run({ names }) {
    if (names.length === 0) throw new UsageError("PATH is required");
    const { warnings } = await loadConfig(names);
    for (const warning of warnings) process.stderr.write(`Warning: ${warning}\n`);
    print("Configuration is valid!");
    return 0;
  },
});

function optionsOf(flags: Flags<typeof FLAGS>): NonNullable<ConfigOverrides["others"]> {
  const values = new Map<string, unknown>(Object.entries(flags));
  const given = Object.entries(OPTION_FLAGS).map(([name, [option]]) => {
    const [[block = "", member = ""], value] = [option.split("."), values.get(name)];
    return [`-${name}`, [block, member], Array.isArray(value) && value.length === 0 ? undefined : value] as const;
  });
  const meta = Object.fromEntries(flags.meta.map((it) => assignmentOf("meta", it)));
  return [...given, ["-meta", ["client", "meta"], flags.meta.length === 0 ? undefined : meta]];
}

function overridesOf(flags: Flags<typeof FLAGS>): ConfigOverrides {
  const set = <T>(value: T | undefined, name: string) => (value === undefined ? {} : { [name]: value });
  const many = (value: readonly string[], name: string) => (value.length === 0 ? {} : { [name]: value });
  return {
    ...(flags.dev && { dev: true }),
    ...(flags.insecure && { insecure: true }),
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
    others: optionsOf(flags),
    ports: { ...set(flags["http-port"], "http"), ...set(flags["rpc-port"], "rpc") },
  };
}
