import type { Variables } from "./interpolate.ts";

const CREDENTIALS = [
  "AWS_ACCESS_KEY_ID",
  "AWS_METADATA_URL",
  "AWS_SECRET_ACCESS_KEY",
  "AWS_SESSION_TOKEN",
  "CONSUL_HTTP_AUTH",
  "CONSUL_HTTP_TOKEN",
  "CONSUL_HTTP_TOKEN_FILE",
  "CONSUL_LICENSE",
  "CONSUL_LICENSE_PATH",
  "CONSUL_TOKEN",
  "GOOGLE_APPLICATION_CREDENTIALS",
  "GOOGLE_OAUTH_ACCESS_TOKEN",
  "NOMAD_LICENSE",
  "NOMAD_LICENSE_PATH",
  "NOMAD_TOKEN",
  "VAULT_LICENSE",
  "VAULT_LICENSE_PATH",
  "VAULT_TOKEN",
];

/** Steppe's launcher sets this variable for Steppe's own code, so tasks do not inherit it. */
const COMPILE_CACHE = "NODE_COMPILE_CACHE";

/** The agent's variables that tasks may have, or refer to. */
export function inheritedVariables(agentEnv: Variables, denylist: readonly string[] = CREDENTIALS): Variables {
  const isInherited = (name: string) => name !== COMPILE_CACHE && !denylist.includes(name);
  return Object.fromEntries(Object.entries(agentEnv).filter(([name]) => isInherited(name)));
}
