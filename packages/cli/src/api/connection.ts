// Connects a command to an agent, with the same flags and environment variables as Nomad's CLI.

import { ApiClient, connectionOf, parseAddress, shownAddress } from "@steppe/api-client";
import { type Command, command, type Declaration } from "../command.ts";
import { type Flags, type FlagTable, UsageError } from "../command-line.ts";
import { flag, section } from "../flag.ts";
import { readNamedFile } from "../read-input.ts";
import { explained } from "./notes.ts";
import { withRegionHint } from "./region-hints.ts";

export const AGENT_FLAGS = section("General options", {
  address: flag.text(
    "URL",
    "Address of an agent's HTTP API, or unix://PATH. It may have USER:PASSWORD@ and a path prefix. Default: NOMAD_ADDR, or http://127.0.0.1:4646.",
  ),
  region: flag.text(
    "REGION",
    `Region to send the request to. "*" lists across all regions. Default: NOMAD_REGION, or the agent's region.`,
  ),
  namespace: flag.text(
    "NAMESPACE",
    'Namespace of the request. "*" lists across all namespaces. Default: NOMAD_NAMESPACE, or "default".',
  ),
  token: flag.text("SECRET", "Secret ID of an ACL token. Default: NOMAD_TOKEN."),
  stale: flag.switch(
    "Allow stale reads: any server may answer, and an unreachable region is read from its read replica.",
  ),
  "ca-cert": flag.text("PATH", "CA certificate that verifies the agent. Default: NOMAD_CACERT."),
  "ca-path": flag.text("DIR", "Directory of CA certificates, used if -ca-cert is not set. Default: NOMAD_CAPATH."),
  "client-cert": flag.text("PATH", "Client certificate for mutual TLS. Default: NOMAD_CLIENT_CERT."),
  "client-key": flag.text("PATH", "Private key of the client certificate. Default: NOMAD_CLIENT_KEY."),
  "tls-server-name": flag.text(
    "NAME",
    "Server name to expect in the agent's certificate. Default: NOMAD_TLS_SERVER_NAME, or the host of -address.",
  ),
  "tls-skip-verify": flag.switch("Do not verify the agent's certificate. Default: NOMAD_SKIP_VERIFY."),
  insecure: flag.switch("Same as -tls-skip-verify."),
  "no-color": flag.switch("Disable colored output. Default: NOMAD_CLI_NO_COLOR."),
  "force-color": flag.switch("Color the output even if it is not a terminal. Default: NOMAD_CLI_FORCE_COLOR."),
});

/** Declares a command that calls an agent. It accepts the general options, and gets an API client built from them. */
export function apiCommand<F extends FlagTable>(declaration: Declaration<F, { readonly api: Api }>): Command {
  return command({
    ...declaration,
    flags: { ...declaration.flags, ...AGENT_FLAGS },
    async run(input) {
      const api = connect(input.flags);
      try {
        return await declaration.run({ ...input, api });
      } catch (error) {
        throw await withRegionHint(error, api);
      }
    },
  });
}

export type Api = ApiClient<AgentConnection>;

interface AgentConnection extends ReturnType<typeof connectionOf> {
  readonly region: string;
  readonly namespace: string;
  readonly token: string;
}

const START_AN_AGENT =
  "Start one with `steppe cluster up` or `steppe agent -dev`, or set NOMAD_ADDR or -address to the address of one that runs.";

/** `advice` says what to do if no agent is at the address. */
export function connect(
  flags: Partial<Flags<typeof AGENT_FLAGS>>,
  env: NodeJS.ProcessEnv = process.env,
  advice: string = START_AN_AGENT,
): Api {
  const address = flags.address || env.NOMAD_ADDR || undefined;
  if (address && !parseAddress(address))
    throw new UsageError(`-address or NOMAD_ADDR must be a URL, got ${JSON.stringify(shownAddress(address))}`);
  const tls = {
    ca: flags["ca-cert"],
    caPath: flags["ca-path"],
    cert: flags["client-cert"],
    key: flags["client-key"],
    serverName: flags["tls-server-name"],
    skipVerify: flags["tls-skip-verify"] || flags.insecure || undefined,
  };
  // A user can interrupt a command that waits, and cannot raise a bound.
  const unbounded = { timeoutMs: Number.POSITIVE_INFINITY, maxStreams: Number.POSITIVE_INFINITY };
  const options = { ...unbounded, address, tls, env, stale: flags.stale };
  const connection = connectionOf(options, { failsFast: true, readFile: readNamedFile });
  return new ApiClient<AgentConnection>({
    ...connection,
    transport: explained(connection.transport, connection.address, advice),
    region: flags.region ?? connection.region ?? "",
    namespace: flags.namespace ?? connection.namespace ?? "",
    token: flags.token ?? connection.token ?? "",
  });
}
