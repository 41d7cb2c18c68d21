// A local cluster that is stopped and resumed keeps the address of its tasks. No release before 3dc1b24a could resume one.
import { expect, test } from "vitest";
import { onNetworkedMachine, SERVE } from "../manual/networked-machine.ts";
import { releaseCommand } from "./releases.ts";

test("a cluster that 3dc1b24a stopped resumes, and its task keeps the machine's address", async () => {
  const old = releaseCommand("3dc1b24a");
  const resume = [
    "steppe cluster up",
    "until busybox nc $address 2>/dev/null; do sleep 0.1; done",
    // The service is registered by the node's next report, which may come after the task listens.
    "until steppe service info web; do sleep 0.1; done",
  ];
  const output = await onNetworkedMachine(
    `${old} cluster up -regions us -servers 1 -nats-nodes 3`,
    SERVE,
    "address=$(steppe service info web | awk '/^web/ { print $2 }' | tr : ' ')",
    `${old} cluster down -keep`,
    ...resume,
    "steppe cluster down -keep",
    ...resume,
    "steppe cluster down",
  );
  expect(output).toContain("Stopped the cluster and deleted its data.");
  expect(output.match(/Tasks get the address 10\.99\.0\.2\./g), output).toHaveLength(2);
  const instances = output.match(/^web +10\.99\.0\.2:.*/gm) ?? [];
  expect(instances).toEqual([instances[0], instances[0], instances[0]]);
});

test("a cluster with access control that 5872c5fc stopped resumes with its data, and is then protected", async () => {
  const old = releaseCommand("5872c5fc");
  const output = await onNetworkedMachine(
    `eval "$(${old} cluster up -regions us -servers 1 -clients 0 -nats-nodes 3 -acl | grep '^export NOMAD_TOKEN')"`,
    "steppe var put kept value=from-before >/dev/null",
    `${old} cluster down -keep`,
    "steppe cluster up -json >up.json",
    "steppe var get -item value kept",
    `curl -s "$(node -p 'require("./up.json").controlUrl')/v1/cluster"`,
    "steppe cluster down",
  );
  expect(output).toMatch(/from-before.*send its management token.*deleted its data/s);
});

test("-network-interface chooses the address of tasks, and a resumed cluster keeps it", async () => {
  const output = await onNetworkedMachine(
    "steppe cluster up -regions us -nats-nodes 0 -network-interface out0",
    "steppe cluster down -keep",
    "steppe cluster up",
    SERVE,
    "steppe cluster down",
  );
  expect(output.match(/Tasks get the address 10\.99\.0\.2\./g), output).toHaveLength(2);
  expect(output).toMatch(/packets were sent beyond loopback\nloopback-only: listened on 10\.99\.0\.2:\d+/);
});
