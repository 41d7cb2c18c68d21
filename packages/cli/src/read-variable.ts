// Parses the arguments of `var put`: a path, a file, and items that override the file's items.
import type { VariableFile } from "@steppe/jobspec/files";
import { UsageError } from "./command-line.ts";
import { readInput } from "./read-input.ts";

interface GivenVariable {
  readonly Path: string;
  readonly Namespace: string;
  readonly Items: Record<string, string>;
  /** The modify index in the file, if the file has the same path and namespace; otherwise 0. */
  readonly ModifyIndex: number;
}

const isFile = (arg: string): boolean => arg === "-" || (arg.startsWith("@") && !arg.includes("="));

/** A path or a namespace on the command line wins over the file's. */
export async function readVariable(args: readonly string[], namespace: string): Promise<GivenVariable> {
  const [first = "-", ...rest] = args;
  const [path, sources] = isFile(first) ? [undefined, args] : [first, rest];
  if (sources.length === 0) throw new UsageError("PATH requires at least one KEY=VALUE item or @FILE");
  if (sources.filter((it) => /^([^=]*=)?-$/.test(it)).length > 1)
    throw new UsageError("only one argument can read standard input (-)");
  const items = new Map<string, string>();
  let file: VariableFile | undefined;
  for (const source of sources) {
    if (isFile(source)) {
      const read = await readFile(source);
      file ??= read;
      for (const [key, value] of Object.entries(read.Items)) items.set(key, value);
      continue;
    }
    const [key, value] = await readItem(source);
    if (value === "") {
      // Nomad omits empty items too. Warn, because the cause is often an unset shell variable.
      process.stderr.write(`Warning: item ${JSON.stringify(key)} has an empty value, and is omitted\n`);
      items.delete(key);
    } else {
      items.set(key, value);
    }
  }
  const Path = (path ?? file?.Path ?? "").replace(/^\/+|\/+$/g, "");
  if (Path === "") throw new UsageError("PATH is required, either as an argument or in the file");
  const Namespace = namespace || file?.Namespace || "";
  const isSame = Path === file?.Path && (Namespace || "default") === (file.Namespace || "default");
  return { Path, Namespace, Items: Object.fromEntries(items), ModifyIndex: (isSame && file?.ModifyIndex) || 0 };
}

async function readFile(arg: string): Promise<VariableFile> {
  const { parseVariable } = await import("@steppe/jobspec/files");
  const name = arg.replace(/^@/, "");
  return parseVariable(await readInput(name), name === "-" ? "standard input" : name);
}

async function readItem(arg: string): Promise<[key: string, value: string]> {
  const at = arg.indexOf("=");
  if (at < 1) throw new UsageError(`expected KEY=VALUE, got ${JSON.stringify(arg)}`);
  const [key, value] = [arg.slice(0, at), arg.slice(at + 1)];
  if (value === "-" || value.startsWith("@")) return [key, await readValue(value.replace(/^@/, ""))];
  return [key, value.replace(/^\\@/, "@")];
}

/** Unlike a file that is parsed, a value keeps its byte order mark. */
function readValue(file: string): Promise<string> {
  return readInput(file, { keepsBom: true, remedy: "a variable holds only text, so encode it with base64" });
}
