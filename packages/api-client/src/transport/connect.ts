// Turns the options of a client, and Nomad's environment variables, into its settings and its transport.
import { agentAt, isNode, type ReachableAgent, type ReadFile } from "./agent.ts";
import { Failover } from "./failover.ts";
import type { ClientOptions, Settings } from "./options.ts";
import { Pool } from "./pool.ts";
import type { Transport } from "./transport.ts";

const DEFAULT_ADDRESS = "http://127.0.0.1:4646";

/** What the CLI, the UI and the test cluster ask for besides. */
export interface OwnOptions {
  /** A failure is reported at once, unless a call sets `retryForMs`. Only a busy agent is waited for. */
  readonly failsFast?: boolean;
  readonly readFile?: ReadFile;
}

export function connectionOf(
  options: ClientOptions,
  { failsFast = false, readFile }: OwnOptions = {},
): Settings & Pick<ReachableAgent, "address" | "upgrade"> & { readonly transport: Transport } {
  const { address, tls, httpAuth, maxStreams = 64, env = isNode() ? process.env : {}, ...settings } = options;
  const fallback = env.NOMAD_ADDR || (isNode() ? DEFAULT_ADDRESS : location.origin);
  const agents = [address ?? fallback].flat().map((it) => agentAt(it, { tls, httpAuth, env }, readFile));
  const [first] = agents;
  if (first === undefined) throw new TypeError("address must name at least one agent");
  for (const [name, value, least] of [
    ["retryForMs", settings.retryForMs ?? 0, 0],
    ["maxStreams", maxStreams, 1],
  ] as const) {
    if (!(value >= least)) throw new TypeError(`${name} must be a number of at least ${least}, got ${value}`);
  }
  return {
    ...settings,
    region: settings.region ?? env.NOMAD_REGION,
    namespace: settings.namespace ?? env.NOMAD_NAMESPACE,
    token: settings.token ?? env.NOMAD_TOKEN,
    address: first.address,
    upgrade: first.upgrade,
    transport: new Failover(
      agents.map((it) => new Pool(it, maxStreams)),
      failsFast,
    ).send,
  };
}
