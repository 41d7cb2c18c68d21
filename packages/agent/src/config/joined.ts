// `joined = true`: what an agent takes from `<data_dir>/machine`, in place of options. Files and flags override it.
import { grpcAddressesOf, JoinedMachine, MachineFolder } from "@steppe/machines";
import { type CompiledConfig, compileConfig, type Machine } from "./compile.ts";
import type { FileOptions } from "./options.ts";
import { mergeSettings, NO_SETTINGS, type Settings, settingError } from "./settings.ts";

/** A lone server is ready to grow to this size, and keeps its embedded log until the others have joined. */
export const REPLICATED_SIZE_MIN = 3;

/** Throws if an option cannot take effect on a joined machine. */
export function checkJoinable(settings: Settings): void {
  const { tls = {}, acl = {}, nats } = settings.options;
  const conflicts = {
    "tls.ca_file": tls.ca_file !== undefined,
    "tls.cert_file": tls.cert_file !== undefined,
    "tls.key_file": tls.key_file !== undefined,
    "tls.rpc": tls.rpc === false,
    "tls.verify_server_hostname": tls.verify_server_hostname === false,
    "acl.bootstrap_secret": acl.bootstrap_secret !== undefined,
    nats: nats !== undefined,
  };
  const [option] = Object.entries(conflicts).find(([, isSet]) => isSet) ?? [];
  if (option === undefined) return;
  const why =
    "is for an agent that is set up by hand: a machine that joins brings its own certificates, first token and NATS";
  throw settingError(settings, option, why);
}

export function compileJoined(settings: Settings, dev: boolean, host: Machine): CompiledConfig {
  checkJoinable(settings);
  const dataDir = settings.options.data_dir;
  if (dataDir === undefined) throw settingError(settings, "joined", "needs data_dir");
  using machine = new JoinedMachine(new MachineFolder(dataDir));
  const { self, roster } = machine;
  const defaults = { ...NO_SETTINGS, options: defaultsOf(machine) };
  const { config, warnings } = compileConfig(mergeSettings(defaults, settings), dev, host);
  const joinedAs = `does not match how this machine has joined: as ${self.Role} ${self.Name} of region ${self.Region}`;
  if (config.name !== self.Name) throw settingError(settings, "name", joinedAs);
  if (config.region !== self.Region) throw settingError(settings, "region", joinedAs);
  if (config.server.enabled !== (self.Role === "server")) throw settingError(settings, "server.enabled", joinedAs);
  const others = grpcAddressesOf(roster.servers().filter(({ ID }) => ID !== self.ID));
  const server = { ...config.server, join: [...config.server.join, ...others], awaitsFirstServer: true };
  const managedNats = config.managedNats && {
    ...config.managedNats,
    rpcJoin: [...config.managedNats.rpcJoin, ...others],
  };
  return { config: { ...config, server, managedNats }, warnings };
}

function defaultsOf(machine: JoinedMachine): FileOptions {
  const { self, roster, folder } = machine;
  const tls = { http: true, rpc: true, ca_file: folder.caFile, cert_file: folder.certFile, key_file: folder.keyFile };
  if (self.Role !== "server") {
    const servers = grpcAddressesOf(roster.servers());
    return { tls, acl: { enabled: true }, client: { servers } };
  }
  return {
    tls,
    acl: { enabled: true, replication_token: machine.sharedSecret("replication") },
    server: {
      authoritative_region: roster.installation.AuthoritativeRegion,
      bootstrap_expect: Math.max(roster.sizeOf(self.Region), REPLICATED_SIZE_MIN),
    },
  };
}
