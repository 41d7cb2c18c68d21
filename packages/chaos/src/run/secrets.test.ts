import { expect, onTestFinished, test, vi } from "vitest";
import { planScenario } from "../scenario/plan.ts";
import { secretsOf } from "./secrets.ts";

test("a run's secrets are those of its jobs and its environment, except the names that it needs", async () => {
  vi.stubEnv("DEPLOY_TOKEN", "from-ci");
  onTestFinished(() => void vi.unstubAllEnvs());
  const Env = { DB_PASSWORD: "hunter2", DB_USER: "owner", API_KEY: `$\{NOMAD_META_key}`, OLD_PASSWORD: "shop" };
  const job = { ID: "shop", TaskGroups: [{ Tasks: [{ Env, Config: { auth: [{ password: "pull" }] } }] }] };

  const secrets = await secretsOf(await planScenario({ jobs: [{ job }], probes: ["true"] }));

  const values = [...Object.values(Env), "pull", "from-ci"];
  expect(values.filter((it) => secrets.includes(it))).toEqual(["hunter2", "pull", "from-ci"]);
});
