// Reads a task's `secret` blocks once, before its first start, and exposes them as `${secret.NAME.KEY}`.
import { execFile } from "node:child_process";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { quote } from "@steppe/model";
import type { Secret } from "@steppe/proto";
import { excerpt, parseJson } from "@steppe/runtime/http-reply";
import { goString } from "@steppe/template";
import { fromPlain } from "@steppe/template/functions";
import * as v from "valibot";
import { isListed } from "../drivers/inherited-variables.ts";
import { interpolate, type Variables } from "../drivers/interpolate.ts";
import type { Query } from "../query.ts";
import * as is from "../shape.ts";
import * as taskEvents from "../task/events.ts";
import type { PrestartRequest, PrestartStep } from "../task/prestart.ts";
import { SecretQueries } from "../vault/secret-queries.ts";
import { Answers } from "./answers.ts";
import { Queries } from "./queries.ts";
import type { TemplateStepDeps } from "./template-step.ts";

const PLUGIN_TIMEOUT_MS = 10_000;
const PLUGIN_REPLY = is.object({ result: v.nullish(is.map(v.string())), error: v.nullish(v.string()) });

type Items = Readonly<Record<string, unknown>>;

export interface SecretPluginDeps {
  /** The variables that a job may set for a plugin; default none. */
  readonly secretPluginEnv?: readonly string[] | undefined;
}

/** `pluginDir`: holds `secrets/PROVIDER` for providers other than nomad and vault. */
export function secretStep(deps: TemplateStepDeps & SecretPluginDeps, pluginDir: string): PrestartStep {
  const secrets: Record<string, string> = {};
  const waiting = [...deps.task.Secrets];
  return {
    name: "secret",
    run: async (request) => {
      for (const secret of [...waiting]) {
        const items = await itemsOf(secret, deps, pluginDir, request, { ...request.context.variables, ...secrets });
        if (request.signal.aborted) break;
        for (const [key, value] of Object.entries(items))
          secrets[`secret.${secret.Name}.${key}`] = goString(fromPlain(value, true));
        waiting.shift();
      }
      return { secrets };
    },
  };
}

async function itemsOf(
  { Provider, Path, Config = {}, Env }: Secret,
  deps: TemplateStepDeps & SecretPluginDeps,
  pluginDir: string,
  request: PrestartRequest,
  known: Variables,
): Promise<Items> {
  if (Provider === "nomad") {
    const variable = new Queries(deps).variable(`${Path}@${Config.namespace ?? deps.namespace}`);
    return (await waitForValue(variable, deps, request))?.Items ?? {};
  }
  if (Provider === "vault") {
    if (deps.vault === undefined)
      throw new Error(`secret provider "vault" requires vault to be enabled in the node agent's configuration`);
    const { data } = (await waitForValue(new SecretQueries(deps.vault, deps.clock).read(Path), deps, request)) ?? {};
    return ((Config.engine === "kv_v2" ? data?.data : data) ?? {}) as Items;
  }
  // A plugin runs as the agent's user, and variables such as LD_PRELOAD would make it run the job's code.
  const refused = Object.keys(Env).find((name) => !isListed(deps.secretPluginEnv ?? [], name));
  if (refused !== undefined) {
    const remedy = 'add it to "secret.env.allowlist" in the node agent\'s client.options';
    throw new Error(`secret provider ${quote(Provider)} may not be given the variable ${quote(refused)}: ${remedy}`);
  }
  const asked = Object.entries(Env).map(([name, value]) => [name, interpolate(value, known)]);
  const ofJob = { NOMAD_NAMESPACE: deps.namespace, NOMAD_JOB_ID: known.NOMAD_JOB_ID };
  const env = { ...Object.fromEntries(asked), ...ofJob, CPI_OPERATION: "fetch" };
  const program = join(pluginDir, "secrets", basename(Provider));
  const { stdout } = await promisify(execFile)(program, ["fetch", Path], { env, timeout: PLUGIN_TIMEOUT_MS });
  const { result, error } = is.checked(PLUGIN_REPLY, parseJson(stdout));
  if (error) throw new Error(`secret provider ${quote(Provider)} failed: ${excerpt(error)}`);
  return result ?? {};
}

/** Waits until the query has a value. Resolves with undefined if the task is killed first. */
async function waitForValue<T>(
  query: Query<T>,
  deps: TemplateStepDeps,
  request: PrestartRequest,
): Promise<T | undefined> {
  const { signal, note } = request;
  let changed = Promise.withResolvers<void>();
  const wake = () => changed.resolve();
  const answers = new Answers({ ...deps, changed: wake });
  signal.addEventListener("abort", wake);
  try {
    answers.follow(new Map([[query.name, query]]), false);
    for (let isReported = false; !signal.aborted; isReported = true) {
      await changed.promise;
      changed = Promise.withResolvers();
      answers.throwIfRefused();
      const value = answers.recall(query)?.value;
      if (value !== undefined) return value;
      if (!isReported) note(taskEvents.templateWaits(answers.describe(query.name)));
    }
    return undefined;
  } finally {
    answers.close();
    signal.removeEventListener("abort", wake);
  }
}
