// Calls plugins as the CNI specification defines. A plugin is a program that takes its instructions from environment
// variables and JSON on stdin. Plugins run in order, and each receives the result of the previous one.
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { decodeUtf8, own } from "@steppe/model";

export interface CniNetwork {
  readonly cniVersion: string;
  readonly name: string;
  readonly plugins: readonly CniPlugin[];
}

interface CniPlugin {
  readonly type: string;
  readonly capabilities?: Readonly<Record<string, boolean>>;
  /** Plugin-specific options. */
  readonly [option: string]: unknown;
}

export interface CniResult {
  readonly interfaces?: readonly { readonly name: string; readonly sandbox?: string }[];
  readonly ips?: readonly { readonly address: string; readonly interface?: number }[];
  readonly dns?: { readonly nameservers?: string[]; readonly search?: string[]; readonly options?: string[] };
}

/** The parameters of a CNI ADD. They are stored, because DEL needs the same ones. */
export interface CniAttachment {
  readonly network: CniNetwork;
  readonly containerId: string;
  /** The path of the network namespace. */
  readonly namespace: string;
  readonly interface: string;
  readonly args: Readonly<Record<string, string>>;
  /** Keyed by capability. A plugin receives only the entries for the capabilities that it declares. */
  readonly runtimeConfig: Readonly<Record<string, unknown>>;
  readonly result?: CniResult;
}

interface PluginCall {
  readonly program: string;
  readonly env: Readonly<Record<string, string>>;
  readonly input: string;
}

const PLUGIN_TIMEOUT_MS = 60_000;
const FILES = /\.(conf|conflist|json)$/;

/** Keyed by network name. If two files define the same name, the first in lexical order wins. */
export function readCniNetworks(folder: string): Map<string, CniNetwork> {
  const networks = new Map<string, CniNetwork>();
  for (const file of existsSync(folder) ? readdirSync(folder).sort() : []) {
    if (!FILES.test(file)) continue;
    const path = join(folder, file);
    const read = JSON.parse(decodeUtf8(readFileSync(path), path)) as CniNetwork & CniPlugin;
    const { cniVersion = "0.2.0", name, plugins = [read] } = read;
    if (typeof name === "string" && !networks.has(name)) networks.set(name, { cniVersion, name, plugins });
  }
  return networks;
}

/** Finds a plugin's executable in `path`, a colon-separated list of directories. */
export function cniProgram(path: string, type: string): string | undefined {
  // `type` comes from the operator's own file, but must still be a bare name and not a path.
  if (type.includes("/")) return undefined;
  return path
    .split(":")
    .map((folder) => join(folder, type))
    .find(existsSync);
}

/** Runs ADD on each plugin in order. Rejects with the message of a plugin that fails. */
export async function attach(attachment: CniAttachment, path: string): Promise<CniResult> {
  let prevResult: CniResult = {};
  for (const plugin of attachment.network.plugins) {
    const isFirst = plugin === attachment.network.plugins[0];
    const output = await run(callOf("ADD", plugin, attachment, isFirst ? undefined : prevResult, path));
    if (output !== "") prevResult = JSON.parse(output) as CniResult;
  }
  return prevResult;
}

/** Runs DEL on each plugin in reverse order. DEL succeeds even if nothing is left to remove. */
export async function detach(attachment: CniAttachment, path: string): Promise<void> {
  for (const call of detachCalls(attachment, path)) await run(call);
}

export function detachCalls(attachment: CniAttachment, path: string): PluginCall[] {
  return attachment.network.plugins.toReversed().map((it) => callOf("DEL", it, attachment, attachment.result, path));
}

function callOf(
  command: "ADD" | "DEL",
  plugin: CniPlugin,
  { network, containerId, namespace, interface: device, args, runtimeConfig }: CniAttachment,
  prevResult: CniResult | undefined,
  path: string,
): PluginCall {
  const program = cniProgram(path, plugin.type);
  if (program === undefined)
    throw new Error(`CNI plugin ${JSON.stringify(plugin.type)} not found in ${path} (client.cni_path)`);
  const wanted = Object.entries(runtimeConfig).filter(([name]) => own(plugin.capabilities ?? {}, name) === true);
  const input = {
    ...plugin,
    cniVersion: network.cniVersion,
    name: network.name,
    ...(wanted.length > 0 && { runtimeConfig: Object.fromEntries(wanted) }),
    ...(prevResult !== undefined && { prevResult }),
  };
  const env = {
    PATH: "/usr/sbin:/usr/bin:/sbin:/bin",
    CNI_COMMAND: command,
    CNI_CONTAINERID: containerId,
    CNI_NETNS: existsSync(namespace) ? namespace : "",
    CNI_IFNAME: device,
    CNI_ARGS: Object.entries(args)
      .map(([name, value]) => `${name}=${value}`)
      .join(";"),
    CNI_PATH: path,
  };
  return { program, env, input: JSON.stringify(input) };
}

function run({ program, env, input }: PluginCall): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(program, { env, timeout: PLUGIN_TIMEOUT_MS }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout.trim());
      const why = messageIn(stdout) || stderr.trim() || error.message;
      return reject(new Error(`CNI plugin ${basename(program)}: ${why}`, { cause: error }));
    });
    // A plugin may exit before it has read all its input. The callback above reports that failure.
    child.stdin?.on("error", () => undefined);
    child.stdin?.end(input);
  });
}

function messageIn(stdout: string): string {
  try {
    const { msg = "", details = "" } = JSON.parse(stdout) as { readonly msg?: string; readonly details?: string };
    return [msg, details].filter((text) => text !== "").join(": ");
  } catch {
    return stdout.trim();
  }
}
