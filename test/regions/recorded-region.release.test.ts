// The recording of other regions in a replicated region.
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { type Machine, Machines } from "../support/machines.ts";

const logs = (machine: Machine, text: string) => machine.process.line(({ msg }) => msg === text);

test("a server that had to replay its journal records other regions again", async () => {
  await using machines = new Machines();
  const [three, eu] = [await machines.three("us"), await machines.add("eu")];
  const [us] = three;
  eu.configure("eu", 1, []);
  await Promise.all([...three, eu].map((it) => it.start()));
  await call("PUT", `${us.http}/v1/jobs`, { Job: mockTaskJob("web", { count: 0 }) });
  await us.crash();
  await us.start();
  await call("PUT", `${us.http}/v1/agent/join?address=127.0.0.1:${eu.ports.rpc}`);
  expect(await logs(us, "replaying the journal")).toMatchObject({ from: 1 });
  expect(await logs(us, "read replica recorded")).toMatchObject({ region: "eu" });
});
