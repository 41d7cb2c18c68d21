// The user's shell commands, as probes, checks, steps and the operations of workloads run them.

import { statSync } from "node:fs";
import { resolve } from "node:path";
import { type Fields, TEXT } from "../schema/field-types.ts";
import type { CommandOptions } from "../schema/scenario.ts";
import type { Place } from "../target/programs.ts";
import { instanceVariables, nearest } from "../target/services.ts";
import { regionOf } from "../target/target.ts";
import type { ClientContext } from "./context.ts";
import type { ProbeKind } from "./probe-kind.ts";

/** The options of `CommandOptions`. */
export const COMMAND_FIELDS = {
  dir: ["dir", TEXT],
  image: ["image", TEXT],
  inside: ["inside", TEXT],
  service: ["service", TEXT],
  namespace: ["namespace", TEXT],
} as const satisfies Fields;

export const COMMAND_OPTIONS = ["command", "undo", "setup", "write", "read", "cas", "transaction", "client"];

/** Of a check, a step, or a workload's setup. */
export const COMMAND_TIMEOUT_MS = 60_000;

export const COMMAND_PROBE: ProbeKind<{ readonly command: string }> = {
  property: "command",
  fields: { command: ["command", TEXT], ...COMMAND_FIELDS, region: ["region", TEXT], from: ["from", TEXT] },
  runsUserCode: true,
  // Starting a process costs more than a request does.
  pace: { intervalMs: 500, timeoutMs: 5_000 },
  parse: (text) => ({ command: text.replace(/^(cmd|command):/, "") }),
  defaultName: ({ command }) => command,
  plan: planCommand,
  createClient: (probe, context) => ({ attempt: (signal) => runCommand(context, probe.command, probe, signal) }),
};

/** Throws if the options are invalid, and otherwise returns them with an absolute `dir`. */
export function planCommand<Options extends CommandOptions & Place>(options: Options): Options {
  const { dir = ".", service, namespace, inside, image, from } = options;
  if (inside !== undefined && !/^[\w.-]+(#[1-9]\d*)?$/.test(inside))
    throw new Error(`inside must be SERVICE or SERVICE#NUMBER, got ${JSON.stringify(inside)}`);
  if (inside !== undefined && (image ?? from) !== undefined)
    throw new Error("inside cannot be combined with image or from: the command runs in the service's own container");
  if (!statSync(dir, { throwIfNoEntry: false })?.isDirectory()) throw new Error(`dir ${dir} is not a directory`);
  if (service === undefined && namespace !== undefined) throw new Error("namespace requires service");
  if (service !== undefined && !/^[\w.-]+(\|passing)?$/.test(service))
    throw new Error(`service must be NAME or NAME|passing, got ${JSON.stringify(service)}`);
  return { ...options, dir: resolve(dir) };
}

export function commandsOf(item: object): string[] {
  return Object.entries(item).flatMap(([key, it]) =>
    COMMAND_OPTIONS.includes(key) && typeof it === "string" ? it : [],
  );
}

type Context = Pick<ClientContext, "programs" | "services">;

/** Rejects unless it exits with 0. */
export async function runCommand(
  context: Context,
  command: string,
  options: CommandOptions & Place,
  signal: AbortSignal,
): Promise<undefined> {
  await context.programs.run(command, options, await variablesOf(context, options), signal);
}

/** With a `service`, a command is told the first of the nearest instances. */
export async function variablesOf(
  { programs, services }: Context,
  options: CommandOptions & Place,
): Promise<NodeJS.ProcessEnv> {
  const { service, namespace, from, region = from && regionOf(from) } = options;
  const isForContainers = programs.isInContainer(options);
  const instances = service === undefined ? [] : await services.instances({ service, namespace, isForContainers });
  const instance = instances.find(({ node }) => from !== undefined && node === from) ?? nearest(instances, region)[0];
  if (service !== undefined && instance === undefined) throw new Error(services.absenceOf(service));
  return instanceVariables(instance);
}
