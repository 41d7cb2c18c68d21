// Chaos runs beside the user's own project, whose PostgreSQL keeps its data in a bind mount.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import { ContainerCluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { beforeAll, expect, test } from "vitest";
import { violationsOf } from "../chaos/databases/example.ts";
import { steppeIn } from "../support/chaos-command.ts";
import {
  clientOfDb,
  DB,
  expectCleanShutdown,
  FILL_UNLOGGED,
  HEALTHY_DB,
  newProject,
  ownSql,
  POSTGRES_IMAGE,
} from "./compose-data.ts";
import { composeIn, everything, prepareCompose } from "./compose-projects.ts";
import { buildPostgresImage } from "./postgres-image.ts";

const SCENARIO = `duration = "6s"
cluster {
  compose = "compose.yaml"
  regions = ["eu"]
}
workload "orders" {
  model   = "set"
  service = "db"
  image   = "${POSTGRES_IMAGE}"
  write   = "psql -X -U postgres -h db -c \\"insert into orders values ('$STEPPE_VALUE')\\""
  read    = "psql -X -U postgres -h $STEPPE_HOST -Atc 'select id from orders'"

  recovery_timeout = "20s"
}
step {
  at  = "0s"
  do  = "crash db"
  for = "1s"
}
step {
  at     = "4s"
  settle = true
  do     = "power-loss db"
  for    = "1s"
}
`;

beforeAll(() => {
  prepareCompose();
  buildPostgresImage(POSTGRES_IMAGE);
});

test("a run with crash and power-loss catches fsync=off, and leaves the running project's database intact", async () => {
  const folder = newProject({
    services: { db: { ...DB, networks: ["back"] } },
    networks: { back: { internal: true } },
  });
  writeFileSync(join(folder, "scenario.hcl"), SCENARIO);
  composeIn(folder, "up", "--detach");
  await eventually(() =>
    ownSql("create table orders (id text); create table own (id int); insert into own values (1)"),
  );
  const before = everything();

  const { code, stdout, stderr } = await steppeIn(folder, ["chaos", "run", "-json", "-report", "out", "scenario.hcl"]);

  expect(code, stderr).toBe(3);
  expect(stderr).toContain("writes to copies of your files");
  expect(stderr).toMatch(/^Copying \S+\/data: 0\.0 of \d+\.\d MB$/m);
  const result: ChaosResult = JSON.parse(stdout);
  expect(violationsOf(result).orders?.text).toContain("missing");
  expect(result.faults[1]?.damage).toContainEqual(
    expect.objectContaining({ path: expect.stringMatching("^/pg/data/pg_wal/") }),
  );
  expect(everything()).toEqual(before);

  // Damage from a second server on the same directory would show only when the user's server has to recover.
  ownSql("insert into own values (2)");
  composeIn(folder, "kill");
  composeIn(folder, "start");
  await eventually(() =>
    expect([ownSql("select id from own"), ownSql("select count(*) from orders")]).toEqual(["1\n2", "0"]),
  );
});

test("a database in a shared directory shuts down cleanly, even if it is frozen and cut off from its client", async () => {
  // On SIGTERM, the database waits until it learns that this session has ended.
  const app = clientOfDb(
    `{ echo '${FILL_UNLOGGED};'; echo '\\! touch /tmp/ready'; sleep 1000; } | psql -X -h db -U postgres`,
    { healthcheck: { test: "test -f /tmp/ready", interval: "1s", start_period: "5m" } },
  );
  const folder = newProject({ services: { app, db: { ...HEALTHY_DB, stop_signal: "SIGTERM" } } });
  const shape = { regions: ["us", "eu"], natsNodes: 0, clients: 0, tls: false, logFolder: false } as const;
  await using cluster = await ContainerCluster.start({
    ...shape,
    compose: folder,
    composeMounts: { "./data": "shared" },
  });
  await cluster.partition("eu");
  await cluster.freeze("db");

  await cluster.close();

  await expectCleanShutdown(folder);
});
