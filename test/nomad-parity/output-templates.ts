// An agent with one object of each kind, and both commands to print them.
import { execFile } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { promisify } from "node:util";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import { type Agent, runSteppe, startAgent } from "../support/steppe.ts";
import { jobFile, QUICK_UPDATE, templateBlock } from "./job-file.ts";
import { ENVIRONMENT, NOMAD, needNomad } from "./systems.ts";

const WEB = jobFile({
  id: "web",
  job: 'meta = { "team.name" = "ops" }',
  group: `${QUICK_UPDATE}
    scaling {
      max    = 3
      policy { target = 1000000 }
    }
    network {
      port "http" {}
    }
    service {
      name     = "web"
      provider = "nomad"
      port     = "http"
      tags     = ["a", "b"]
      check {
        type      = "tcp"
        interval  = "1h"
        timeout   = "1s"
        on_update = "ignore"
      }
    }`,
  task: templateBlock("local/a", "a", 'wait {\nmin = "1s"\nmax = "2s"\n}'),
});

let agent: Agent;
let env: NodeJS.ProcessEnv;
/** What the placeholders in the commands stand for. */
let ids: Record<string, string>;

export function useFilledAgent(): void {
  beforeAll(async () => {
    needNomad();
    agent = await startAgent("-dev", "-acl-enabled");
    const { SecretID } = (await call("PUT", `${agent.http}/v1/acl/bootstrap`)).body;
    env = { ...ENVIRONMENT, NOMAD_ADDR: agent.http, NOMAD_TOKEN: SecretID, TZ: "Europe/Berlin", GREETING: "hello" };
    const api = async (method: string, path: string, body?: unknown): Promise<Json> => {
      const answer = await call(method, `${agent.http}/v1/${path}`, body, { headers: { "X-Nomad-Token": SecretID } });
      if (answer.status !== 200) throw new Error(`${path}: ${answer.text}`);
      return answer.body;
    };
    await api("PUT", "var/a", { Items: { "db.user": "me" } });
    await api("PUT", "acl/policy/reader", { Name: "reader", Rules: 'node { policy = "read" }' });
    const role = await api("PUT", "acl/role", { Name: "readers", Policies: [{ Name: "reader" }] });
    await api("PUT", "acl/token", { Type: "client", Roles: [{ ID: role.ID }], ExpirationTTL: "1h" });
    const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" });
    const Config = { JWTValidationPubKeys: [key], ClaimMappings: { "a.b": "c" }, ClockSkewLeeway: "1m" };
    await api("PUT", "acl/auth-method", { Name: "ci", Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config });
    const rule = await api("PUT", "acl/binding-rule", { AuthMethod: "ci", BindType: "role", BindName: "readers" });
    await api("PUT", "namespace/newer", { Name: "newer" });
    // Two versions, so that lists have an order.
    for (const JobHCL of [WEB.replace("sleep 600", "sleep 601"), WEB]) {
      await api("PUT", "jobs", { Job: await api("PUT", "jobs/parse", { JobHCL }) });
      await eventually("the job is deployed", async () => {
        expect((await api("GET", "job/web")).Stable).toBe(true);
        expect((await api("GET", "evaluations")).filter((it: Json) => it.Status === "pending")).toEqual([]);
      });
    }
    const RequestedCapabilities = [{ AccessMode: "single-node-writer", AttachmentMode: "file-system" }];
    const Volume = { Name: "data", PluginID: "mkdir", RequestedCapabilities };
    const VOLUME = (await api("PUT", "volume/host/create", { Volume })).Volume.ID;
    await eventually("the volume is ready", async () => {
      expect((await api("GET", `volume/host/${VOLUME}`)).State).toBe("ready");
    });
    const allocations: Json[] = await api("GET", "job/web/allocations");
    const { ID: ALLOC, EvalID: EVAL, NodeID: NODE } = allocations.find((it) => it.JobVersion === 1);
    const [[{ ID: DEPLOYMENT }], [{ ID: POLICY }]] = [
      await api("GET", "deployments"),
      await api("GET", "scaling/policies"),
    ];
    ids = { ALLOC, EVAL, NODE, DEPLOYMENT, POLICY, VOLUME, RULE: rule.ID };
  });

  afterAll(() => agent?.process.stop());
}

/** `FORMAT` in the command stands for the flags that choose the output. */
export function argumentsOf(command: string, format: readonly string[]): string[] {
  return command.split(" ").flatMap((word) => (word === "FORMAT" ? format : (ids[word] ?? word)));
}

export async function nomad(args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(NOMAD, args, { env })).stdout;
}

export async function expectSameOutput(command: string, template: string): Promise<void> {
  const args = argumentsOf(
    command,
    command.startsWith("var ") ? ["-out=go-template", "-template", template] : ["-t", template],
  );
  const [steppe, expected] = await Promise.all([runSteppe(args, env), nomad(args)]);
  expect(steppe).toEqual({ code: 0, output: expected });
}
