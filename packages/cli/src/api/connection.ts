// Connects a command to an agent, with the same flags and environment variables as Nomad's CLI.

import {
  ApiClient,
  ApiError,
  type ClientOptions,
  connectionWith,
  type Login,
  type LoginConnection,
  loginFor,
  parseAddress,
  shownAddress,
} from "@steppe/api-client";
import { type Command, command, type Declaration } from "../command.ts";
import { type Flags, type FlagTable, UsageError } from "../command-line.ts";
import { flag, section } from "../flag.ts";
import { readNamedFile } from "../read-input.ts";
import { isPaused } from "./login.ts";
import { explained, explainedForLogin } from "./notes.ts";
import { withRegionHint } from "./region-hints.ts";

export const AGENT_FLAGS = section("General options", {
  address: flag.text(
    "URL",
    "Address of an agent's HTTP API, or unix://PATH. It may have USER:PASSWORD@ and a path prefix. Default: NOMAD_ADDR, the servers of your login, or http://127.0.0.1:4646.",
  ),
  region: flag.text(
    "REGION",
    `Region to send the request to. "*" lists across all regions. Default: NOMAD_REGION, or the agent's region.`,
  ),
  namespace: flag.text(
    "NAMESPACE",
    'Namespace of the request. "*" lists across all namespaces. Default: NOMAD_NAMESPACE, or "default".',
  ),
  token: flag.text("SECRET", "Secret ID of an ACL token. Default: NOMAD_TOKEN, or that of your login."),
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
        throw withLoginHint(await withRegionHint(error, api), api);
      }
    },
  });
}

export type Api = ApiClient<AgentConnection>;

interface AgentConnection extends LoginConnection {
  /** Set if the token and the CA come from the saved login by default. */
  readonly login: Login | undefined;
  readonly region: string;
  readonly namespace: string;
  readonly token: string;
}

const PROBE_TIMEOUT_MS = 5_000;

const START_AN_AGENT =
  "Start one with `steppe cluster up` or `steppe agent -dev`, or set NOMAD_ADDR or -address to the address of one that runs.";

const RESUME = "Your login is paused, since a local cluster or agent was started. To use it: steppe login -resume";

/** `advice` says what to do if no agent is at the address. */
export function connect(
  flags: Partial<Flags<typeof AGENT_FLAGS>>,
  env: NodeJS.ProcessEnv = process.env,
  advice: string = isPaused(env) ? `${START_AN_AGENT}\n${RESUME}` : START_AN_AGENT,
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
  const options = { address, tls, env, stale: flags.stale, region: flags.region };
  return apiOf(loginFor(options), options, flags, advice);
}

/** Uses the login even if it is paused, and none of the `NOMAD_*` variables that choose an agent, a region or a token. */
export function connectTo(login: Login, region = ""): Api {
  const { NOMAD_ADDR: _, ...env } = process.env;
  return apiOf(login, { env, region }, { namespace: "", token: login.token }, "");
}

/** Rejects unless a server of the login answers. */
export async function answeringServer(login: Login, region?: string): Promise<string> {
  const api = connectTo(login, region);
  await api.call("GET /v1/status/leader", { stale: true, timeoutMs: PROBE_TIMEOUT_MS });
  return await api.connection.findAddress();
}

function apiOf(
  login: Login | undefined,
  options: ClientOptions,
  flags: Partial<Flags<typeof AGENT_FLAGS>>,
  advice: string,
): Api {
  // A user can interrupt a command that waits, and cannot raise a bound.
  const unbounded = { timeoutMs: Number.POSITIVE_INFINITY, maxStreams: Number.POSITIVE_INFINITY };
  const connection = connectionWith(login, { ...unbounded, ...options }, { failsFast: true, readFile: readNamedFile });
  return new ApiClient<AgentConnection>({
    ...connection,
    login,
    transport:
      login && options.address === undefined
        ? explainedForLogin(connection.transport, login)
        : explained(connection.transport, connection.address, advice),
    region: connection.region ?? "",
    namespace: flags.namespace ?? connection.namespace ?? "",
    token: flags.token ?? connection.token ?? "",
  });
}

function withLoginHint(error: unknown, { connection: { login, token } }: Api): unknown {
  if (login === undefined || !(error instanceof ApiError) || error.status !== 403) return error;
  const hint =
    token === login.token
      ? `The token is that of your login (${login.file}). If it was deleted, log in again.`
      : "NOMAD_TOKEN or -token overrides the token of your login.";
  return new ApiError(error.status, `${error.message}\n${hint}`);
}
