// Derives the operations from the declarations of routes and commands, so that none is left out unnoticed.
import { operationsOf, ROUTES } from "@steppe/http/internal";
import { COMMANDS } from "../../../packages/cli/src/commands.ts";
import { OTHER_COMMANDS, READING_COMMANDS, STEPPE_COMMANDS } from "./commands.ts";
import { JOB_CHANGES, JOB_READS } from "./job-routes.ts";
import { NODE_ROUTES } from "./node-routes.ts";
import { type Operation, route } from "./operation.ts";
import { LAST_ROUTES, OPERATOR_ROUTES } from "./operator-routes.ts";
import { REGION_ROUTES } from "./region-routes.ts";

/** By reason. */
const UNTIMED: Readonly<Record<string, readonly string[]>> = {
  "works once in a region's life, or after a loss": [
    "PUT /v1/acl/bootstrap",
    "PUT /v1/operator/keyring/reset",
    "PUT /v1/acl/replication/resume",
    "DELETE /v1/operator/raft/peer",
    "PUT /v1/agent/force-leave",
    "DELETE /v1/operator/region/{id}",
  ],
  "lasts as long as an election": ["PUT /v1/operator/raft/transfer-leadership"],
  "has no end": ["GET /v1/agent/monitor"],
  "needs machines that have joined with tokens": [
    "GET /v1/machines",
    "DELETE /v1/machine/{id}",
    "GET /v1/join-tokens",
    "PUT /v1/join-token",
    "DELETE /v1/join-token/{id}",
  ],
  "only node agents call it": ["GET /v1/client/allocation/{id}/snapshot"],
  "a placeholder, which Nomad refuses without a gossip key": [
    "GET /v1/agent/keyring/list",
    "PUT /v1/agent/keyring/list",
  ],
  "runs until it is stopped, or has a scenario of its own": [
    ...["agent", "worker", "simulate-nodes", "monitor", "var lock", "ui", "demo", "cluster", "job handover"],
    ...["chaos run", "chaos search", "chaos check"],
  ],
  "sets up or repairs an installation, which is not done every day": [
    ...["init", "join", "login", "logout", "env", "import", "completion", "config validate", "check"],
    ...["machine list", "machine remove", "machine token create", "machine token list", "machine token revoke"],
    ...["server join", "server force-leave", "node config", "node intro create", "tls ca create", "tls cert create"],
    ...["acl bootstrap", "acl policy self", "acl replication status", "acl replication resume"],
    ...["create", "update", "delete"].flatMap((it) => [`acl auth-method ${it}`, `acl binding-rule ${it}`]),
    ...["region drain", "region undrain", "region fail", "region remove", "deployment unblock"],
    ...["eval delete", "service delete", "volume register", "system gc", "system reconcile summaries"],
    ...[
      ...["snapshot restore", "snapshot inspect", "debug", "log status", "log rebuild", "log acknowledge"],
      ...["keyring status", "keyring reset", "gossip keyring generate", "root keyring rotate", "root keyring remove"],
      ...["scheduler set-config", "autopilot set-config", "raft remove-peer", "raft transfer-leadership"],
    ].map((it) => `operator ${it}`),
  ],
};

/** Each route that can succeed, with its first HTTP method. */
const DECLARED = ROUTES.filter(({ returns }) => returns !== false).map((it) => {
  const [{ method, path } = { method: "", path: "" }] = operationsOf(it);
  return { name: `${method} ${path}`, isSteppeOnly: it.isSteppeOnly };
});

/** Reads come first, because the writes add hundreds of jobs. */
const WRITTEN = [
  ...JOB_READS,
  ...READING_COMMANDS,
  ...JOB_CHANGES,
  ...NODE_ROUTES,
  ...OPERATOR_ROUTES,
  ...OTHER_COMMANDS,
  ...LAST_ROUTES,
];
const NAMED = new Set([
  ...[...WRITTEN, ...REGION_ROUTES].map(({ covers }) => covers),
  ...Object.values(UNTIMED).flat(),
]);

/** A read without an ID needs no arguments. */
const PLAIN_READS = DECLARED.filter(({ name }) => /^GET [^{]*$/.test(name) && !NAMED.has(name)).map(({ name }) =>
  route(name),
);

/** In the order in which they are timed. */
export const OPERATIONS: readonly Operation[] = [...PLAIN_READS, ...WRITTEN];

export const STEPPE_ONLY: ReadonlySet<string> = new Set([
  ...DECLARED.filter(({ isSteppeOnly }) => isSteppeOnly).map(({ name }) => name),
  ...STEPPE_COMMANDS.map(({ covers }) => covers),
]);

// As the benchmarks load, so that the test which loads them fails too.
const NAMES = [...DECLARED.map(({ name }) => name), ...Object.keys(COMMANDS)];
const missing = NAMES.filter((name) => !NAMED.has(name) && !PLAIN_READS.some(({ covers }) => covers === name));
if (missing.length > 0) throw new Error(`time these in ${import.meta.dirname}, or say why not: ${missing.join("; ")}`);
const unknown = [...NAMED].filter((name) => !NAMES.includes(name));
if (unknown.length > 0) throw new Error(`${import.meta.dirname} names what is not declared: ${unknown.join("; ")}`);
