// Tasks for the tests of logs, files and the terminal: with ACLs, in a region and a namespace that are not the UI's default.
import { Client, type JobInput } from "@steppe/api-client";
import { until } from "@steppe/runtime/internal";
import { run } from "../client/log-cases.ts";
import { shellJob } from "../client/shell-job.ts";
import { type Stage, startStage } from "./browser.ts";

export interface TaskStage extends Stage {
  /** With the management token, for namespace prod of region eu. */
  readonly client: Client;
  /** Resolves with the ID of the job's allocation, once that has the status. */
  run(id: string, script: string, fields?: Partial<JobInput>, status?: string): Promise<string>;
  /** A token that has only these capabilities, and only in prod. */
  tokenWith(...capabilities: string[]): Promise<string>;
}

/** A script's wait for the test, which ends it by creating the file. */
export const waitFor = (file: string): string => `while [ ! -e ${file} ]; do sleep 0.05; done`;

export async function startTaskStage(): Promise<TaskStage> {
  const stage = await startStage({ regions: ["us", "eu"], servers: 1, clients: 1, natsNodes: 0, acl: true });
  const { cluster } = stage;
  const options = { address: cluster.region("us").http, token: cluster.token, env: {} };
  const client = new Client({ ...options, region: "eu", namespace: "prod" });
  await client.call("PUT /v1/namespace/{id}", { id: "prod", body: { Name: "prod" } });
  return {
    ...stage,
    client,
    run: (id, script, fields, status = "running") =>
      run(client, shellJob(id, script, { Namespace: "prod", Region: "eu", ...fields }), status),
    async tokenWith(...capabilities) {
      const Name = capabilities.join("-");
      const Rules = `namespace "prod" { capabilities = ${JSON.stringify(capabilities)} }`;
      await client.call("PUT /v1/acl/policy/{id}", { id: Name, body: { Name, Rules } });
      const body = { Type: "client", Global: true, Policies: [Name] } as const;
      const { SecretID: token } = await client.call("PUT /v1/acl/token", { body });
      await until("eu has the token", () => client.call("GET /v1/acl/token/self", { token }).catch(() => undefined));
      return token;
    },
  };
}
