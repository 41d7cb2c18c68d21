// A power loss of Redis, with its data on a lossy disk and elsewhere.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ChaosResult, describeResult } from "@steppe/chaos";
import { expect, test } from "vitest";
import { prepareCompose, REDIS_IMAGE } from "../../docker/compose-projects.ts";
import { chaos, newFolder } from "./example.ts";

const SCENARIO = `duration = "8s"
cluster {
  regions    = ["us"]
  nats_nodes = 0
}
workload "orders" {
  model   = "set"
  service = "db"
  write   = "redis-cli -e -u redis://$STEPPE_ADDR sadd orders $STEPPE_VALUE"
  read    = "redis-cli -e -u redis://$STEPPE_ADDR smembers orders"
}`;
const TWICE = ["power-loss us/client-1 -at 3s -for 1s", "power-loss us/client-1 -at 5s -for 1s"];

function runJob(code: number, dir: string, appendfsync: string, faults: readonly string[]): Promise<ChaosResult> {
  const folder = newFolder();
  const script = `exec redis-server local/redis.conf --port $NOMAD_PORT_db --pidfile $PWD/local/pid --dir ${dir}`;
  const task = {
    Name: "redis",
    Driver: "raw_exec",
    Config: { command: "/bin/sh", args: ["-c", script] },
    Templates: [
      { DestPath: "local/redis.conf", EmbeddedTmpl: `protected-mode no\nappendonly yes\nappendfsync ${appendfsync}` },
    ],
  };
  const group = {
    Name: "redis",
    Networks: [{ DynamicPorts: [{ Label: "db" }] }],
    Services: [{ Name: "db", PortLabel: "db", Provider: "nomad" }],
    Update: { MinHealthyTime: 1e9 },
    RestartPolicy: { Delay: 1e8, Attempts: 10 },
    Disconnect: { LostAfter: 3600e9, Replace: false },
    Tasks: [task],
  };
  writeFileSync(join(folder, "job.json"), JSON.stringify({ Job: { ID: "db", TaskGroups: [group] } }));
  writeFileSync(join(folder, "scenario.hcl"), SCENARIO);
  return chaos(code, ["run", "-job", "job.json", ...faults.flatMap((it) => ["-fault", it]), "scenario.hcl"], folder);
}

test.for([
  { faults: TWICE },
  { faults: ["crash us/client-1 -at 3s -for 3s", "power-loss us/client-1 -at 4s -for 1s"] },
])("a task with its data outside the allocation cannot pass $faults", async ({ faults }) => {
  const result = await runJob(1, newFolder(), "no", faults);
  expect(result.error).toMatch(/db\.redis\[0\] wrote nothing.*local\/ or alloc\//);
  expect(describeResult(result)).toMatch(/^ +Steppe's own files: On us\/client-1/m);
});

test("a task that syncs every write passes two power losses in a row", async () => {
  const result = await runJob(0, "local", "always", TWICE);
  expect(describeResult(result)).toMatch(/last wrote to \S+\.aof on us\/client-1/);
});

test("a task that never syncs is caught, and the report names the limit of syncfs", async () => {
  const { notes } = await runJob(3, "local", "no", TWICE);
  expect(notes).toContainEqual(expect.stringContaining("`syncfs`"));
});

test.for([
  { dir: "/", code: 1, error: expect.stringMatching(/db-1 wrote nothing.*in a volume/) },
  { dir: "/data", code: 0, error: undefined },
])("a Compose service with a volume at /data and its data in $dir exits with $code", async ({ dir, code, error }) => {
  prepareCompose();
  const folder = newFolder();
  const command = `redis-server --protected-mode no --dir ${dir} --appendonly yes --appendfsync always`;
  const db = { image: REDIS_IMAGE, command, expose: [6379], volumes: ["/data"], labels: { "steppe.region": "us" } };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ services: { db } }));
  writeFileSync(join(folder, "scenario.hcl"), SCENARIO.replace("model", `image = "${REDIS_IMAGE}"\nmodel`));

  const args = ["run", "-compose", "compose.yaml", "-fault", "power-loss db -at 4s -for 1s", "scenario.hcl"];

  expect((await chaos<ChaosResult>(code, args, folder)).error).toEqual(error);
});
