import { ApiError, type Variable } from "@steppe/api-client";
import { apiCommand } from "../api/connection.ts";
import { type Flags, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../output/print.ts";
import { formatTime } from "../output/time.ts";
import { readVariable } from "../read-variable.ts";
import { PAGE_FLAGS, pageQuery } from "../shared-flags.ts";

/** How a variable is shown. */
const FORM_FLAGS = {
  template: flag.text("TEXT", "A Go template."),
  t: flag.text("TEXT", "Same as -template."),
  json: flag.switch("Same as -out json."),
};

export const put = apiCommand({
  usage: "var put [options] PATH [@FILE|-] [KEY=VALUE …]\nvar put [options] @FILE|- [KEY=VALUE …]",
  description: `Writes a variable from a file in HCL or JSON, from these items, or from both. A VALUE may be @FILE, or - for
  standard input; \\@ begins one with @. An empty VALUE leaves the item out. An existing variable is replaced only with
  -check-index, -force, or its modify index in the file.`,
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
  async run({ api, flags, names }) {
    const { Path, Namespace: namespace, Items, ModifyIndex } = await readVariable(names, api.connection.namespace);
    try {
      const query = { cas: flags.force ? undefined : (flags["check-index"] ?? ModifyIndex) };
      const written = await api.call("PUT /v1/var/{id}", { id: Path, namespace, body: { Path, Items }, query });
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
      process.stdout.write(process.stdout.isTTY ? `${value}\n` : value);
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
