// What has to be there for a job's templates.
import type { Json } from "../../test/support/api.ts";

/** Variables that its templates read, by path, with every name that could be an item of them. */
export function variablesOf(job: Json): Map<string, Record<string, string>> {
  const found = new Map<string, Record<string, string>>();
  const add = (path: string, names: readonly string[]) =>
    found.set(path, { ...found.get(path), ...Object.fromEntries(names.map((name) => [name, "1"])) });
  for (const task of (job.TaskGroups ?? []).flatMap((group: Json) => group.Tasks ?? [])) {
    for (const { EmbeddedTmpl: text = "" } of task.Templates ?? []) {
      const names = [...String(text).matchAll(/\.([A-Za-z_]\w*)|"([\w-]+)"/g)].map(
        ([, field, quoted]) => field ?? quoted,
      );
      for (const [, path = ""] of String(text).matchAll(/nomadVar\s+"([^"@]+)/g))
        add(path, ["a", ...names.map(String)]);
      for (const [, key = ""] of String(text).matchAll(/\bkey\s+"([^"]+)"/g)) {
        const parts = key.split("/");
        const item = parts.length > 1 ? (parts.pop() ?? "value") : "value";
        add(parts.join("/"), [item]);
      }
    }
  }
  return found;
}

/** What its templates read of secrets: everything that is named in them. */
export function namesInTemplates(job: Json): string[] {
  const tasks: Json[] = (job.TaskGroups ?? []).flatMap((group: Json) => group.Tasks ?? []);
  const texts = tasks
    .flatMap((task) => task.Templates ?? [])
    .map((template: Json) => String(template.EmbeddedTmpl ?? ""));
  return texts.flatMap((text) => [...text.matchAll(/[."]([A-Za-z_][\w-]*)/g)].map(([, name = ""]) => name));
}

/** The first arguments with which its templates call a function, such as `service` or `key`. */
export function argumentsOf(job: Json, functionName: string): string[] {
  const tasks: Json[] = (job.TaskGroups ?? []).flatMap((group: Json) => group.Tasks ?? []);
  const text = tasks.flatMap((task) => task.Templates ?? []).map((template: Json) => template.EmbeddedTmpl ?? "");
  const calls = text.join("\n").matchAll(new RegExp(`\\b${functionName}\\s+"([^"]+)"`, "g"));
  return [...new Set([...calls].map(([, argument = ""]) => argument))];
}
