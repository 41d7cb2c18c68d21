// CNI as its specification tells it: plugins are programs that are told by variables and by JSON on their input what to do
// with a namespace, one after the other, each with the result of the one before.
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { own } from "@steppe/model";

export interface CniNetwork {
  readonly cniVersion: string;
  readonly name: string;
  readonly plugins: readonly CniPlugin[];
}

interface CniPlugin {
  readonly type: string;
  readonly capabilities?: Readonly<Record<string, boolean>>;
  /** Its own. */
  readonly [option: string]: unknown;
}

export interface CniResult {
  readonly interfaces?: readonly { readonly name: string; readonly sandbox?: string }[];
  readonly ips?: readonly { readonly address: string; readonly interface?: number }[];
  readonly dns?: { readonly nameservers?: string[]; readonly search?: string[]; readonly options?: string[] };
}

/** What is done to, and with what. Kept, as taking it back needs the same. */
export interface CniAttachment {
  readonly network: CniNetwork;
  readonly containerId: string;
  /** A file that names it. */
  readonly namespace: string;
  readonly interface: string;
  readonly args: Readonly<Record<string, string>>;
  /** By capability, for the plugins that have it. */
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

/** By name; of two of one name the first file's, in the order of their names. */
export function readCniNetworks(folder: string): Map<string, CniNetwork> {
  const networks = new Map<string, CniNetwork>();
  for (const file of existsSync(folder) ? readdirSync(folder).sort() : []) {
    if (!FILES.test(file)) continue;
    const read = JSON.parse(readFileSync(join(folder, file), "utf8")) as CniNetwork & CniPlugin;
    const { cniVersion = "0.2.0", name, plugins = [read] } = read;
    if (typeof name === "string" && !networks.has(name)) networks.set(name, { cniVersion, name, plugins });
  }
  return networks;
}

/** The program of a plugin; undefined where there is none. `path`: folders, divided by colons. */
export function cniProgram(path: string, type: string): string | undefined {
  // It comes from a file that the operator wrote, but a path in it is a mistake.
  if (type.includes("/")) return undefined;
  return path
    .split(":")
    .map((folder) => join(folder, type))
    .find(existsSync);
}

/** Throws with what a plugin says. */
export async function attach(attachment: CniAttachment, path: string): Promise<CniResult> {
  let prevResult: CniResult = {};
  for (const plugin of attachment.network.plugins) {
    const isFirst = plugin === attachment.network.plugins[0];
    const output = await run(callOf("ADD", plugin, attachment, isFirst ? undefined : prevResult, path));
    if (output !== "") prevResult = JSON.parse(output) as CniResult;
  }
  return prevResult;
}

/** Plugins take it well when there is nothing left to take back. */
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
    // One that ends before it has read all says why by its exit.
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
