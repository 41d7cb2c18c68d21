import { createHash } from "node:crypto";
import { SchedulerConfiguration, SchedulerConfigurationResponse } from "@steppe/proto";
import { describe, expect, it } from "vitest";
import { createWorld, META, META_HEADERS } from "../testing/world.ts";

const URL = "/v1/operator/scheduler/configuration";
const SchedulerConfig = SchedulerConfiguration.create({
  SchedulerAlgorithm: "binpack",
  PreemptionConfig: { SystemSchedulerEnabled: true },
  CreateIndex: 5,
  ModifyIndex: 7,
});

const operator = {
  getSchedulerConfiguration: async () => SchedulerConfigurationResponse.create({ SchedulerConfig, Meta: META }),
  setSchedulerConfiguration: async () => ({ Updated: true, Index: 9 }),
};

describe("scheduler configuration", () => {
  it("is returned under SchedulerConfig, with the query metadata", async () => {
    const { app } = createWorld({ answers: { operator } });
    const reply = await app.inject({ url: URL });
    expect(reply.headers).toMatchObject(META_HEADERS);
    expect(reply.json()).toEqual({
      SchedulerConfig: {
        SchedulerAlgorithm: "binpack",
        PreemptionConfig: {
          SystemSchedulerEnabled: true,
          SysBatchSchedulerEnabled: false,
          BatchSchedulerEnabled: false,
          ServiceSchedulerEnabled: false,
        },
        MemoryOversubscriptionEnabled: false,
        RejectJobRegistration: false,
        PauseEvalBroker: false,
        NodeLimitForFeasibilityChecks: 0,
        CreateIndex: 5,
        ModifyIndex: 7,
      },
      Index: 14,
      LastContact: 2,
      KnownLeader: true,
      NextToken: "",
    });
  });

  it.each(["PUT", "POST"] as const)("%s writes to the requested region unconditionally", async (method) => {
    const { app, calls } = createWorld({ answers: { operator }, others: ["eu"] });
    const payload = JSON.stringify({ SchedulerAlgorithm: "spread" });
    const reply = await app.inject({ method, url: `${URL}?region=eu`, payload });
    expect(reply.json()).toEqual({ Updated: true, Index: 9 });
    expect(reply.headers["x-nomad-index"]).toBe("9");
    expect(calls).toMatchObject([
      {
        region: "eu",
        method: "operator.setSchedulerConfiguration",
        request: {
          Config: { SchedulerAlgorithm: "spread", PreemptionConfig: { SystemSchedulerEnabled: false } },
          CheckIndex: false,
        },
      },
    ]);
  });

  it("cas makes the write conditional on the index", async () => {
    const { app, calls } = createWorld({ answers: { operator } });
    await app.inject({ method: "PUT", url: `${URL}?cas=7`, payload: "{}" });
    expect(calls).toMatchObject([{ request: { CheckIndex: true, ModifyIndex: 7 } }]);
  });

  it.each([
    [`${URL}?cas=x`, "{}", /^Error parsing cas value/],
    [URL, "", /^Request body is empty$/],
    [URL, '{"PauseEvalBroker":1}', /of type bool$/],
  ])("%s with body %s returns 400", async (url, payload, text) => {
    const { app } = createWorld({ answers: { operator } });
    const reply = await app.inject({ method: "PUT", url, payload });
    expect(reply.statusCode).toBe(400);
    expect(reply.body).toMatch(text);
  });
});

describe("details that Nomad's clients rely on", () => {
  it("a snapshot has a matching Digest header", async () => {
    const chunks = ["state", "of a region"].map((text) => ({ Data: Buffer.from(text) }));
    const open = async function* () {
      yield* chunks;
    };
    const { app } = createWorld({ answers: { serverCalls: { open } } });
    const reply = await app.inject("/v1/operator/snapshot");
    expect(reply.body).toBe("stateof a region");
    expect(reply.headers.digest).toBe(`sha-256=${createHash("sha256").update(reply.body).digest("base64")}`);
  });

  it("scaling without a job ID returns 400", async () => {
    const reply = await createWorld().app.inject({ method: "PUT", url: "/v1/job//scale", payload: "{}" });
    expect([reply.statusCode, reply.body]).toEqual([400, "Job ID must be specified"]);
  });
});
