// Which of the agent's environment variables tasks get. Pure.
import { matchesGlob } from "@steppe/model";
import type { EnvRules } from "../config.ts";
import type { Variables } from "./interpolate.ts";

/** These describe the machine and hold no secret. A local cluster finds its tasks by the last. */
const USUAL = `PATH HOME USER LOGNAME SHELL TERM TMPDIR TZ LANG LANGUAGE LC_* JAVA_HOME SSL_CERT_DIR SSL_CERT_FILE
  STEPPE_CLUSTER_FOLDER`.split(/\s+/);

const CLOUD_CREDENTIALS = [
  "AWS_ACCESS_KEY_ID",
  "AWS_METADATA_URL",
  "AWS_SECRET_ACCESS_KEY",
  "AWS_SESSION_TOKEN",
  "GOOGLE_APPLICATION_CREDENTIALS",
  "GOOGLE_OAUTH_ACCESS_TOKEN",
];

/** Steppe's launcher sets this variable for Steppe's own code, so tasks do not inherit it. */
const COMPILE_CACHE = "NODE_COMPILE_CACHE";

/** The agent's variables that tasks may have, or refer to. */
export function inheritedVariables(agentEnv: Variables, { allowlist = [], denylist }: EnvRules = {}): Variables {
  const allowed = [...USUAL, ...allowlist];
  const denied = [COMPILE_CACHE, ...(denylist ?? CLOUD_CREDENTIALS.filter((name) => !allowlist.includes(name)))];
  return Object.fromEntries(
    Object.entries(agentEnv).filter(
      ([name, value]) => isListed(allowed, name) && !isListed(denied, name) && !isOwnSecret(name, value),
    ),
  );
}

export function isListed(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => matchesGlob(pattern, name));
}

/** A credential for Steppe or for a service that it calls, or an address with one. No list passes it on. */
function isOwnSecret(name: string, value: string): boolean {
  if (!/^(STEPPE|NOMAD|VAULT|CONSUL|OTEL)_/.test(name)) return false;
  return /_(TOKEN|SECRET|AUTH|HEADERS|CLIENT_KEY|LICENSE|LOCAL_CONFIG)(_|$)/.test(name) || /:\/\/[^/]*@/.test(value);
}
