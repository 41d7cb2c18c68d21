import { ApiError, unconfirmedRegions, type Variable } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { type Flags, UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../output/print.ts";
import { formatTime } from "../output/time.ts";
import { readVariable } from "../read-variable.ts";
import { PAGE_FLAGS, pageQuery } from "../shared-flags.ts";

/** Flags that select a variable's output format. */
const FORM_FLAGS = {
  template: flag.text("TEMPLATE", "Format the output with a Go template."),
  t: flag.text("TEMPLATE", "Same as -template."),
  json: flag.switch("Same as -out json."),
};

export const put = apiCommand({
  usage: "var put [options] PATH [@FILE|-] [KEY=VALUE …]\nvar put [options] @FILE|- [KEY=VALUE …]",
  description: `Creates or updates a variable from an HCL or JSON file, from KEY=VALUE items, or from both. Updating
  an existing variable requires -check-index, -force, or its current modify index in the file.

  A VALUE of @FILE is read from that file, and a VALUE of - from standard input. Write \\@ for a value that starts
  with @. An empty VALUE omits the item, with a warning.`,
  flags: {
    "check-index": flag.number("N", "Proceed only if the variable's modify index is N."),
    force: flag.switch("Overwrite the variable regardless of its modify index."),
    regions: flag.text(
      "NAMES",
      `Keep the variable in these regions, separated by commas. They must include the region that takes the request.
    Default: the regions that keep it now.`,
    ),
    out: flag.text(
      "FORMAT",
      `Output format: table, json, hcl, go-template (with -template), or none for only a confirmation. Default: none
    on a terminal, otherwise json.`,
    ),
    in: flag.text("json|hcl", "Accepted for compatibility with Nomad; the format is detected from the content."),
    verbose: flag.switch("Also print the confirmation on standard error when the output format is not none."),
    ...FORM_FLAGS,
  },
  async run({ api, flags, names }) {
    const { Path, Namespace: namespace, Items, ModifyIndex } = await readVariable(names, api.connection.namespace);
    const Regions = flags.regions?.split(",").map((it) => it.trim());
    // The `steppe_regions` item also names the variable's regions, and may come from a file that `var get` wrote.
    // -regions overrides that item.
    if (Regions !== undefined) delete Items.steppe_regions;
    try {
      const query = { cas: flags.force ? undefined : (flags["check-index"] ?? ModifyIndex) };
      const body = { Path, Items, ...(Regions && { Regions }) };
      const written = await api.call("PUT /v1/var/{id}", { id: Path, namespace, body, query });
      if (written.Regions !== undefined) await warnOfMissingRegions(api, Path, namespace);
      else if (new Set(Regions).size > 1)
        throw new Error(`variable "${Path}" was written in one region only: the agent is too old for -regions`);
      const done = `Successfully wrote variable "${Path}" with modify index ${written.ModifyIndex}`;
      const form = formOf(flags, "none");
      if (form === "none") print(done);
      else await show(written, form, flags);
      if (flags.verbose && form !== "none") process.stderr.write(`${done}\n`);
      return 0;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409) throw error;
      throw new Error(
        `variable "${Path}" was not written: its modify index does not match, or it is locked; pass the current index with -check-index, or use -force`,
        {
          cause: error,
        },
      );
    }
  },
});

/** Warns about regions that have not confirmed a change. Ignores errors: the change itself has already succeeded. */
async function warnOfMissingRegions(api: Api, id: string, namespace?: string): Promise<void> {
  const target = namespace ? api.with({ namespace }) : api;
  for (const text of await unconfirmedRegions(target, id)) process.stderr.write(`Warning: ${text}\n`);
}

type FormFlags = Flags<typeof FORM_FLAGS> & { readonly out: string | undefined };

/** The output format. As in Nomad's CLI, the default is JSON unless standard output is a terminal. */
function formOf({ out, template, t, json }: FormFlags, onTerminal: string): string {
  if (template !== undefined || t !== undefined) return "go-template";
  return json ? "json" : (out ?? (process.stdout.isTTY ? onTerminal : "json"));
}

async function show(variable: Variable, form: string, { template, t }: FormFlags): Promise<void> {
  const items = Object.entries(variable.Items ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  switch (form) {
    case "go-template":
    case "json":
      await printFormatted({ json: true, t: template ?? t }, variable, "Variable");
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
        ...(variable.Regions === undefined ? [] : [["Regions", variable.Regions.join(",")] as const]),
      ]);
      print(about);
      printSection("Items", facts(items));
      return;
    }
    default:
      throw new UsageError(`-out must be table, json, hcl or go-template, got ${JSON.stringify(form)}`);
  }
}

/** Quotes a string for HCL, and escapes `${` and `%{` so that they are not interpolated. */
function hclText(text: string): string {
  return JSON.stringify(text).replace(/([$%])\{/g, "$1$1{");
}

export const get = apiCommand({
  usage: "var get [options] PATH",
  description: "Shows a variable and its items.",
  flags: {
    item: flag.text("KEY", "Print only the value of this item."),
    out: flag.text(
      "FORMAT",
      "Output format: table, json, hcl or go-template (with -template). Default: table on a terminal, otherwise json.",
    ),
    ...FORM_FLAGS,
  },
  async run({ api, flags, names: [path] }) {
    if (path === undefined) throw new UsageError("PATH is required");
    const variable = await api.call("GET /v1/var/{id}", { id: path });
    if (flags.item !== undefined) {
      const value = variable.Items?.[flags.item];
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
  description: "Lists variables without their items, optionally only those whose path starts with PREFIX.",
  flags: {
    out: flag.text(
      "FORMAT",
      `Output format: table, json, terse (paths only) or go-template (with -template). Default: table on a terminal,
    otherwise json.`,
    ),
    q: flag.switch("Print only the paths; same as -out terse."),
    ...FORM_FLAGS,
    ...PAGE_FLAGS,
  },
  async run({ api, flags, names }) {
    const variables = await api.call("GET /v1/vars", { query: { prefix: names[0], ...pageQuery(flags) } });
    const form = flags.q ? "terse" : formOf(flags, "table");
    if (await printFormatted({ json: form === "json", t: flags.template ?? flags.t }, variables, "VariableMetadata"))
      return 0;
    const listed = tableOf(variables, [
      ["Namespace", (it) => it.Namespace],
      ["Path", (it) => it.Path],
      ["Last Updated", (it) => formatTime(it.ModifyTime)],
      ["Regions", (it) => it.Regions?.join(","), variables.some((it) => it.Regions !== undefined)],
    ]);
    if (form === "terse") print(variables.map(({ Path }) => Path).join("\n"));
    else print(variables.length === 0 ? "No variables found" : listed);
    return 0;
  },
});

export const status = apiCommand({
  usage: "var status [options] PATH",
  description: `Asks every region that keeps a variable, or once kept it, whether the newest write or deletion has arrived.
  Exits with 2 unless all of them confirm it.`,
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [path] }) {
    if (path === undefined) throw new UsageError("PATH is required");
    const found = await api.call("GET /v1/var-status/{id}", { id: path });
    const regions = found.Regions ?? [];
    if (!(await printFormatted(flags, found, "VariableStatus"))) {
      const about = facts([
        ["Namespace", found.Namespace],
        ["Path", found.Path],
        ...(found.Origin === "" ? [] : [[found.Deleted ? "Deleted In" : "Written In", found.Origin] as const]),
      ]);
      print(about);
      const rows = tableOf(regions, [
        ["Region", (it) => it.Region],
        ["Keeps", (it) => it.Keeps],
        ["Status", (it) => it.Status],
        ["Description", (it) => it.StatusDescription, regions.some((it) => it.StatusDescription !== "")],
      ]);
      printSection("Regions", rows);
    }
    return regions.every(({ Status }) => Status === "current" || Status === "deleted") ? 0 : 2;
  },
});

export const purge = apiCommand({
  usage: "var purge [options] PATH",
  description: "Permanently deletes a variable, in all regions that keep it.",
  flags: { "check-index": flag.number("N", "Proceed only if the variable's modify index is N.") },
  async run({ api, flags, names: [path] }) {
    if (path === undefined) throw new UsageError("PATH is required");
    await api.call("DELETE /v1/var/{id}", { id: path, query: { cas: flags["check-index"] } });
    await warnOfMissingRegions(api, path);
    print(`Successfully purged variable "${path}"!`);
    return 0;
  },
});
