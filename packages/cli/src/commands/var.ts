import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { ApiError, type Variable } from "@steppe/api-client";
import { apiCommand } from "../api/connection.ts";
import { type Flags, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../output/print.ts";
import { formatTime } from "../output/time.ts";
import { PAGE_FLAGS, pageQuery } from "../shared-flags.ts";

/** How a variable is shown. */
const FORM_FLAGS = {
  template: flag.text("TEXT", "A Go template."),
  t: flag.text("TEXT", "Same as -template."),
  json: flag.switch("Same as -out json."),
};

export const put = apiCommand({
  usage: "var put [options] PATH KEY=VALUE …\nvar put [options] PATH @FILE|-",
  description: "Writes a variable: these items, or those of a file in HCL or JSON. A new one, unless said otherwise.",
  flags: {
    "check-index": flag.number("N", "Only if its modify index is N."),
    force: flag.switch("Whatever there is."),
    out: flag.text(
      "FORM",
      `What was written as table, json, hcl, or go-template with -template; none says only that it was, as on a
      terminal unless set. To a pipe it is json.`,
    ),
    in: flag.text("json|hcl", "Accepted for scripts; a file tells by what is in it."),
    verbose: flag.switch("With output other than none: also confirm the write on standard error."),
    ...FORM_FLAGS,
  },
  async run({ api, flags, names: [Path, ...items] }) {
    if (Path === undefined || items.length === 0) throw new UsageError("PATH and KEY=VALUE are needed");
    const Items = /^(-|@.*)$/.test(items[0] as string) ? await itemsOfFile(items[0] as string) : itemsOf(items);
    try {
      const cas = flags.force ? undefined : (flags["check-index"] ?? 0);
      const written = await api.call("PUT /v1/var/{id}", { id: Path, body: { Path, Items }, query: { cas } });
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
});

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

type FormFlags = Flags<typeof FORM_FLAGS> & { readonly out: string | undefined };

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

export const get = apiCommand({
  usage: "var get [options] PATH",
  description: "Prints a variable.",
  flags: {
    item: flag.text("KEY", "Only the value of that item."),
    out: flag.text(
      "FORM",
      "table, json, hcl, or go-template with -template; unless set, table on a terminal, and json to a pipe.",
    ),
    ...FORM_FLAGS,
  },
  async run({ api, flags, names: [path] }) {
    if (path === undefined) throw new UsageError("PATH is needed");
    const variable = await api.call("GET /v1/var/{id}", { id: path });
    if (flags.item !== undefined) {
      const value = variable.Items[flags.item];
      if (value === undefined) throw new Error(`variable "${path}" has no item "${flags.item}"`);
      print(value);
      return 0;
    }
    await show(variable, formOf(flags, "table"), flags);
    return 0;
  },
});

export const list = apiCommand({
  usage: "var list [options] [PREFIX]",
  description: "Lists the paths of variables.",
  flags: {
    out: flag.text(
      "FORM",
      `table, json, terse (only the paths), or go-template with -template; unless set, table on a terminal, and
      json to a pipe.`,
    ),
    q: flag.switch("Only the paths."),
    ...FORM_FLAGS,
    ...PAGE_FLAGS,
  },
  async run({ api, flags, names }) {
    const variables = await api.call("GET /v1/vars", { query: { prefix: names[0], ...pageQuery(flags) } });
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
});

export const purge = apiCommand({
  usage: "var purge [options] PATH",
  description: "Deletes a variable.",
  flags: { "check-index": flag.number("N", "Only if its modify index is N.") },
  async run({ api, flags, names: [path] }) {
    if (path === undefined) throw new UsageError("PATH is needed");
    await api.call("DELETE /v1/var/{id}", { id: path, query: { cas: flags["check-index"] } });
    print(`Successfully purged variable "${path}"!`);
    return 0;
  },
});
