import { AllocMetric, Evaluation } from "@steppe/proto";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Api } from "./connection.ts";
import { monitorRegistration } from "./singleton.ts";

test("a singleton that does not fit exits with 2, even if its deployment was still pending", async () => {
  const stdout = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => stdout.mockRestore());
  const registration = Evaluation.create({ ID: "registration", Status: "complete", DeploymentID: "d", CreateIndex: 1 });
  const evaluations = [registration];
  const responses: Record<string, unknown> = {
    "GET /v1/job/{id}/regions": { Singleton: { Status: "held", Holder: "us", Reason: "" } },
    "GET /v1/job/{id}/evaluations": evaluations,
    "GET /v1/evaluation/{id}/allocations": [],
  };
  const api = {
    with: () => api,
    call: async (route: string) => responses[route],
    async *watch(route: string, { id }: { id: string }) {
      if (route === "GET /v1/evaluation/{id}") return yield* evaluations.filter(({ ID }) => ID === id);
      const deployment = { ID: id, JobID: "one", JobVersion: 1, StatusDescription: "", TaskGroups: {} };
      yield { ...deployment, Status: "pending" };
      evaluations.push({ ...registration, ID: "turn", CreateIndex: 2, FailedTGAllocs: { one: AllocMetric.create() } });
      yield { ...deployment, Status: "running" };
      expect.fail("a deployment that places nothing never ends");
    },
  } as unknown as Api;

  expect(await monitorRegistration(api, { ID: "one" }, false)).toBe(2);
});
