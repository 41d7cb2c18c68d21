// Nothing serves a state below the log version of `OLDEST_PEER`, so only `state` and the readers of stored files know the
// rules of earlier versions.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { OLDEST_PEER } from "@steppe/model/version";
import { logSupports } from "@steppe/state";
import { expect, test } from "vitest";

const PACKAGES = join(import.meta.dirname, "../../packages");

const READERS = ["server/src/upgrade/incomplete-snapshots.ts"];

/** The other files that see a log version, other than through `logSupports`. None has a rule of an earlier version. */
const GATES = [
  // They announce it.
  "model/src/steppe-version.ts",
  "agent/src/server/server.ts",
  "server/src/membership/membership.ts",
  "server/src/index.ts",
  "worker/src/worker.ts",
  "api/src/resources/variable-replication.ts",
  "federation/src/view/report.ts",
  // They raise it.
  "server/src/raise.ts",
  "leader/src/finish-upgrade.ts",
  // They refuse what is too old.
  "server/src/upgrade/old-workers.ts",
  "federation/src/read-replicas/read-replica.ts",
  // It reads a snapshot's version, for `logSupports`.
  "federation/src/read-replicas/feed.ts",
];

const sources = globSync("*/src/**/*.ts", { cwd: PACKAGES })
  .filter((path) => !/^(state|sim)\/|\/(gen|testing)\/|\.test\.ts$/.test(path))
  .map((path) => ({ path, code: readFileSync(join(PACKAGES, path), "utf8").replace(/\/\*.*?\*\/|\/\/[^\n]*/gs, "") }));

const CALL = /logSupports\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*?"(\w+)",?\s*\)/g;

test("outside state, logSupports is asked only about features that the previous release lacks", () => {
  const asked = sources.flatMap(({ path, code }) => [...code.matchAll(CALL)].map(([, feature]) => ({ path, feature })));
  expect(asked).not.toEqual([]);
  // The type forbids any other feature, unless it is cast away.
  expect(asked.filter(({ feature }) => logSupports(OLDEST_PEER.logVersion, feature as never))).toEqual([]);
});

test("outside state, only the listed files see a log version", () => {
  // A string, as in `Pick<StateView, "logVersion">`, only hands the version on to `state`.
  const seeing = sources.filter(({ code }) => /(?<!["\w])(log_?version|logSupports\()/i.test(code.replace(CALL, "")));
  expect(seeing.map(({ path }) => path).sort()).toEqual([...READERS, ...GATES].sort());
});

test("outside state, only the readers of stored files compare a version with a number", () => {
  const comparing = sources.filter(
    ({ path, code }) =>
      [...READERS, ...GATES].includes(path) && /version(Of\(.*\))? *(<|>|[<>]=|[=!]==) *\d/i.test(code),
  );
  expect(comparing.map(({ path }) => path)).toEqual(READERS);
});
