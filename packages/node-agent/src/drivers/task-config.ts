// Interpolates a task's `config`, in which Nomad evaluates every string as an HCL template. Pure.
//
// Nomad fails a task whose template is invalid. Earlier Steppe releases passed such text through, and shell scripts
// rely on that, so text that cannot be evaluated is left as written.
import { type ConfigTemplates, configTemplates } from "@steppe/jobspec";
import { hasTemplateSyntax, own } from "@steppe/model";
import type { Task } from "@steppe/proto";
import type { TaskEnvironment } from "./environment.ts";
import { replaceReferences } from "./interpolate.ts";

/** An escape, or an interpolation without another one inside. */
const SEQUENCE = /\$\$\{|%%\{|\$\{[^{}]*\}/g;

export function taskConfig(task: Task, { env, variables }: TaskEnvironment): Record<string, unknown> {
  const substitute = (text: string) =>
    replaceReferences(text, (name) => own(variables, name) ?? own(variables, name.replace(/^node\.(?=attr|meta)/, "")));
  let evaluate: ConfigTemplates | undefined;
  const fill = (text: string): unknown => {
    if (!task.InterpolatesAsNomad || !hasTemplateSyntax(text)) return substitute(text);
    evaluate ??= configTemplates(variables, env);
    return evaluate(text) ?? text.replace(SEQUENCE, (sequence) => fillSequence(sequence));
  };
  const fillSequence = (sequence: string): string => {
    if (!sequence.endsWith("}")) return sequence.slice(1);
    const value = hasTemplateSyntax(sequence) ? evaluate?.(sequence) : substitute(sequence);
    return typeof value === "string" ? value : sequence;
  };
  return mapStrings(task.Config ?? {}, fill) as Record<string, unknown>;
}

function mapStrings(value: unknown, fill: (text: string) => unknown): unknown {
  if (typeof value === "string") return fill(value);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, fill));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [fill(key), mapStrings(item, fill)]));
}
