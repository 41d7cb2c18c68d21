// What a job needs beside the node itself, and what has to be there for its templates.
import type { Json } from "../../test/support/api.ts";

/** Of those that the figure leaves out; undefined: none. */
export function outOfScope(job: Json): string | undefined {
  for (const group of job.TaskGroups ?? []) {
    const tasks: Json[] = group.Tasks ?? [];
    const services: Json[] = [...(group.Services ?? []), ...tasks.flatMap((task) => task.Services ?? [])];
    const isCsi = Object.values(group.Volumes ?? {}).some((it: Json) => it.Type === "csi");
    if (isCsi || tasks.some((task) => task.CSIPluginConfig != null)) return "CSI";
    if (services.some((service) => service.Connect != null)) return "Consul Connect";
  }
  return undefined;
}

export function asksVault(job: Json): boolean {
  const tasks: Json[] = (job.TaskGroups ?? []).flatMap((group: Json) => group.Tasks ?? []);
  const reads = (template: Json) => /\{\{[^}]*\b(secret|secrets|pkiCert)\b/.test(template.EmbeddedTmpl ?? "");
  return tasks.some((task) => task.Vault != null || (task.Templates ?? []).some(reads));
}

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

/** Names of the node's networks that it has ports on. */
export function hostNetworksOf(job: Json): string[] {
  const networks: Json[] = (job.TaskGroups ?? []).flatMap((group: Json) => group.Networks ?? []);
  const ports: Json[] = networks.flatMap((it) => [...(it.DynamicPorts ?? []), ...(it.ReservedPorts ?? [])]);
  return ports.map((it) => it.HostNetwork).filter((name) => name && name !== "default");
}

/** Names of the node's folders that it mounts. */
export function hostVolumesOf(job: Json): string[] {
  const requests: Json[] = (job.TaskGroups ?? []).flatMap((group: Json) => Object.values(group.Volumes ?? {}));
  return requests.filter((it) => it.Type === "host").map((it) => (it.PerAlloc ? `${it.Source}[0]` : it.Source));
}

/** The first arguments with which its templates call a function, such as `service` or `key`. */
export function argumentsOf(job: Json, functionName: string): string[] {
  const tasks: Json[] = (job.TaskGroups ?? []).flatMap((group: Json) => group.Tasks ?? []);
  const text = tasks.flatMap((task) => task.Templates ?? []).map((template: Json) => template.EmbeddedTmpl ?? "");
  const calls = text.join("\n").matchAll(new RegExp(`\\b${functionName}\\s+"([^"]+)"`, "g"));
  return [...new Set([...calls].map(([, argument = ""]) => argument))];
}
