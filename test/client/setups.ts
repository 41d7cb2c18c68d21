// The four ways in which a suite reaches an agent: Steppe and Nomad, each directly and behind nginx.
import { Client } from "@steppe/api-client";
import { beforeAll, describe } from "vitest";
import { startNginx } from "./nginx.ts";
import { REGION, type SecureAgent, startSecureAgent } from "./secure-agent.ts";

/** `env` and `client` are there once tests run, and not yet while they are declared. */
export interface Setup {
  readonly system: "Steppe" | "Nomad";
  readonly region: string;
  readonly isProxied: boolean;
  /** Two setups share an agent, so each has a namespace of its own. */
  readonly namespace: string;
  /** The `NOMAD_*` variables of the setup, for a client or a command. */
  readonly env: SecureAgent["env"];
  readonly client: Client;
}

/** Declares the cases once for each setup. With `describe.concurrent` as `suite`, all run at the same time. */
export function describeSetups(cases: (setup: Setup) => void, suite: typeof describe.concurrent = describe): void {
  for (const system of ["Steppe", "Nomad"] as const) {
    suite(`against ${system}`, () => {
      const direct = { system, region: REGION, isProxied: false, namespace: "default" } as Setup;
      const proxied = { system, region: REGION, isProxied: true, namespace: "proxied" } as Setup;
      beforeAll(async () => {
        const { env, close } = await startSecureAgent(system);
        const nginx = await startNginx(env);
        const behind = { NOMAD_ADDR: nginx.address, NOMAD_TOKEN: env.NOMAD_TOKEN, NOMAD_NAMESPACE: proxied.namespace };
        Object.assign(direct, { env, client: new Client({ env }) });
        Object.assign(proxied, { env: behind, client: new Client({ env: behind }) });
        await direct.client.namespaces.upsert({ Name: proxied.namespace });
        return () => Promise.all([nginx[Symbol.asyncDispose](), close()]);
      });
      describe("directly", () => cases(direct));
      describe("behind nginx", () => cases(proxied));
    });
  }
}
