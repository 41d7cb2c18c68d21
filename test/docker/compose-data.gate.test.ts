// Chaos runs beside the user's own project, whose PostgreSQL keeps its data in a bind mount.
import { chownSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import { eventually } from "@steppe/runtime/internal";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { newFolder, violationsOf } from "../chaos/databases/example.ts";
import { steppeIn } from "../support/chaos-command.ts";
import { composeIn, everything, prepareCompose } from "./compose-projects.ts";
import { buildPostgresImage } from "./postgres-image.ts";

const IMAGE = "steppe-test/postgres";
const NOBODY = 65_534;
const START = `[ -d /pg/data/base ] || { initdb -U postgres -A trust --no-sync /pg/data && echo 'host all all all trust' >>/pg/data/pg_hba.conf; }
exec postgres -D /pg/data -c listen_addresses='*' -c unix_socket_directories= -c fsync=off`;

const PROJECT = {
  name: "shop",
  services: {
    db: {
      image: IMAGE,
      user: "nobody",
      command: ["sh", "-c", START],
      volumes: ["./data:/pg/data"],
      networks: ["back"],
      labels: { "steppe.region": "eu" },
    },
  },
  networks: { back: { internal: true } },
};

const SCENARIO = `duration = "6s"
cluster {
  compose = "compose.yaml"
  regions = ["eu"]
}
workload "orders" {
  model   = "set"
  service = "db"
  image   = "${IMAGE}"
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
  buildPostgresImage(IMAGE);
});

test("a run with crash and power-loss catches fsync=off, and leaves the running project's database intact", async () => {
  const folder = newFolder();
  const sql = (text: string) =>
    composeIn(folder, "exec", "-T", "db", "psql", "-XAt", "-h", "db", "-U", "postgres", "-c", text).trim();
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify(PROJECT));
  writeFileSync(join(folder, "scenario.hcl"), SCENARIO);
  mkdirSync(join(folder, "data"), { mode: 0o700 });
  chownSync(join(folder, "data"), NOBODY, NOBODY);
  composeIn(folder, "up", "--detach");
  onTestFinished(() => void composeIn(folder, "down", "--timeout=0"));
  await eventually(() => sql("create table orders (id text); create table own (id int); insert into own values (1)"));
  const before = everything();

  const { code, stdout, stderr } = await steppeIn(folder, ["chaos", "run", "-json", "-report", "out", "scenario.hcl"]);

  expect(code, stderr).toBe(3);
  expect(stderr).toMatch(/private copy of \S+\/data, which the container shop-db-1 has mounted/);
  expect(stderr).toMatch(/^Copying \S+\/data: 0\.0 of \d+\.\d MB$/m);
  const result: ChaosResult = JSON.parse(stdout);
  expect(violationsOf(result).orders?.text).toContain("missing");
  expect(result.faults[1]?.damage).toContainEqual(
    expect.objectContaining({ path: expect.stringMatching("^/pg/data/pg_wal/") }),
  );
  expect(everything()).toEqual(before);

  // Damage from a second server on the same directory would show only when the user's server has to recover.
  sql("insert into own values (2)");
  composeIn(folder, "kill");
  composeIn(folder, "start");
  await eventually(() =>
    expect([sql("select id from own"), sql("select count(*) from orders")]).toEqual(["1\n2", "0"]),
  );
});
