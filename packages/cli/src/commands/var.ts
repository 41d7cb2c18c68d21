import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import type { Variable, VariableMetadata } from "@steppe/proto";
import { ApiError } from "../api/api.ts";
import { AGENT_OPTIONS, readApiCommand } from "../api/connection.ts";
import { type Flags, UsageError } from "../command-line.ts";
import type { CommandBody } from "../commands.ts";
import { printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../output/print.ts";
import { formatTime } from "../output/time.ts";

/** How a variable is shown. */
const FORM_FLAGS = { out: "text", template: "text", t: "text", json: "switch" } as const;

const PUT_FLAGS = {
  ...FORM_FLAGS,
  "check-index": "number",
  force: "switch",
  in: "text",
  verbose: "switch",
} as const;

export const put: CommandBody = {
  usage: `Usage: steppe var put [options] PATH KEY=VALUE …
       steppe var put [options] PATH @FILE|-

  Writes a variable: these items, or those of a file in HCL or JSON. A new one, unless said otherwise.

  -check-index N       Only if its modify index is N.
  -force               Whatever there is.
  -out FORM            What was written as table, json, hcl, or go-template with -template; none says only
                       that it was, as on a terminal unless set. To a pipe it is json.
  -template, -t TEXT   A Go template.
  -in json|hcl         Accepted for scripts; a file tells by what is in it.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, PUT_FLAGS);
    const [Path, ...items] = names;
    if (Path === undefined || items.length === 0) throw new UsageError("PATH and KEY=VALUE are needed");
    const Items = /^(-|@.*)$/.test(items[0] as string) ? await itemsOfFile(items[0] as string) : itemsOf(items);
    try {
      const cas = flags.force ? undefined : (flags["check-index"] ?? 0);
      const written = await api.put<Variable>(`/v1/var/${encodeURI(Path)}`, { Path, Items }, { cas });
      const done = `Successfully wrote variable "${Path}" with modify index ${written.ModifyIndex}`;
      const form = formOf(flags, "none");
      if (form === "none") print(done);
      else await show(written, form, flags);
      if (flags.verbose && form !== "none") process.stderr.write(`${done}\n`);
      return 0;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409) throw error;
      throw new Error(`variable "${Path}" has another modify index; say it by -check-index, or -force`, {
        cause: error,
      });
    }
  },
};

function itemsOf(pairs: readonly string[]): Record<string, string> {
  const entries = pairs.map((pair): [string, string] => {
    const at = pair.indexOf("=");
    if (at < 1) throw new UsageError(`expected KEY=VALUE, got ${JSON.stringify(pair)}`);
    const value = pair.slice(at + 1);
    return [pair.slice(0, at), value.startsWith("@") ? readFileSync(value.slice(1), "utf8") : value];
  });
  return Object.fromEntries(entries);
}

async function itemsOfFile(name: string): Promise<Record<string, string>> {
  const { decodeUtf8, readItems } = await import("@steppe/job-files");
  const bytes = name === "-" ? await buffer(process.stdin) : readFileSync(name.slice(1));
  return readItems(decodeUtf8(bytes), name === "-" ? "standard input" : name.slice(1));
}

type FormFlags = Flags<typeof FORM_FLAGS>;

/** Programs that read a pipe get JSON, as Nomad's command gives it. */
function formOf({ out, template, t, json }: FormFlags, onTerminal: string): string {
  if (template !== undefined || t !== undefined) return "go-template";
  return json ? "json" : (out ?? (process.stdout.isTTY ? onTerminal : "json"));
}

async function show(variable: Variable, form: string, { template, t }: FormFlags): Promise<void> {
  const items = Object.entries(variable.Items).sort(([a], [b]) => (a < b ? -1 : 1));
  switch (form) {
    case "go-template":
    case "json":
      await printFormatted({ json: true, t: template ?? t }, variable);
      return;
    case "hcl": {
      const lines = items.map(([name, value]) => `  ${name} = ${hclText(value)}`);
      print(`namespace = "${variable.Namespace}"\npath      = "${variable.Path}"\n\nitems {\n${lines.join("\n")}\n}`);
      return;
    }
    case "table": {
      const about = facts([
        ["Namespace", variable.Namespace],
        ["Path", variable.Path],
        ["Create Time", formatTime(variable.CreateTime)],
        ["Modify Time", formatTime(variable.ModifyTime)],
        ["Check Index", variable.ModifyIndex],
      ]);
      print(about);
      printSection("Items", facts(items));
      return;
    }
    default:
      throw new UsageError(`-out must be table, json, hcl or go-template, got ${JSON.stringify(form)}`);
  }
}

/** In quotes; what looks like a template stays text. */
function hclText(text: string): string {
  return JSON.stringify(text).replace(/([$%])\{/g, "$1$1{");
}

const GET_FLAGS = { ...FORM_FLAGS, item: "text" } as const;

export const get: CommandBody = {
  usage: `Usage: steppe var get [options] PATH

  Prints a variable.

  -item KEY            Only the value of that item.
  -out FORM            table, json, hcl, or go-template with -template; unless set, table on a terminal, and
                       json to a pipe.
  -template, -t TEXT   A Go template.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, GET_FLAGS);
    const [path] = names;
    if (path === undefined) throw new UsageError("PATH is needed");
    const variable = await api.get<Variable>(`/v1/var/${encodeURI(path)}`);
    if (flags.item !== undefined) {
      const value = variable.Items[flags.item];
      if (value === undefined) throw new Error(`variable "${path}" has no item "${flags.item}"`);
      print(value);
      return 0;
    }
    await show(variable, formOf(flags, "table"), flags);
    return 0;
  },
};

const LIST_FLAGS = {
  ...FORM_FLAGS,
  q: "switch",
  filter: "text",
  "per-page": "number",
  "page-token": "text",
} as const;

export const list: CommandBody = {
  usage: `Usage: steppe var list [options] [PREFIX]

  Lists the paths of variables.

  -out FORM            table, json, terse (only the paths), or go-template with -template; unless set, table on a
                       terminal, and json to a pipe.
  -template, -t TEXT   A Go template.
  -q                   Only the paths.
  -filter EXPRESSION   Only those that it fits.
  -per-page N, -page-token TOKEN
                       So many, from there on.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, LIST_FLAGS);
    const variables = await api.get<VariableMetadata[]>("/v1/vars", {
      prefix: names[0],
      filter: flags.filter,
      per_page: flags["per-page"],
      next_token: flags["page-token"],
    });
    const form = flags.q ? "terse" : formOf(flags, "table");
    if (await printFormatted({ json: form === "json", t: flags.template ?? flags.t }, variables)) return 0;
    const listed = tableOf(variables, [
      ["Namespace", (it) => it.Namespace],
      ["Path", (it) => it.Path],
      ["Last Updated", (it) => formatTime(it.ModifyTime)],
    ]);
    if (form === "terse") print(variables.map(({ Path }) => Path).join("\n"));
    else print(variables.length === 0 ? "No variables found" : listed);
    return 0;
  },
};

export const purge: CommandBody = {
  usage: `Usage: steppe var purge [options] PATH

  Deletes a variable.

  -check-index N       Only if its modify index is N.
${AGENT_OPTIONS}`,
  async run(args) {
    const { api, flags, names } = readApiCommand(args, { "check-index": "number" });
    const [path] = names;
    if (path === undefined) throw new UsageError("PATH is needed");
    await api.delete(`/v1/var/${encodeURI(path)}`, { cas: flags["check-index"] });
    print(`Successfully purged variable "${path}"!`);
    return 0;
  },
};
