// The `options` of the agent's `client` block, under the names that Nomad has or once had. Pure.
import { own, quote } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { DRIVER_NAMES, type EnvRules } from "../config.ts";

export type ClientOptions = Readonly<Record<string, string>>;

/** Throws the error for an option. The message continues the option's path, such as `plugin.docker`. */
export type Refuse = (path: string, message: string) => never;

/** Options of a driver's `plugin` block, and the path of the setting that gave them. */
export type Layer = readonly [path: string, block: Readonly<Record<string, unknown>>];

/** Older forms of a `plugin` block's options: the driver, then the path of the option. */
const PLUGIN_OPTIONS: Readonly<Record<string, readonly [driver: string, option: string, inner?: string]>> = {
  "docker.endpoint": ["docker", "endpoint"],
  "docker.auth.config": ["docker", "auth", "config"],
  "docker.auth.helper": ["docker", "auth", "helper"],
  "docker.tls.ca": ["docker", "tls", "ca"],
  "docker.tls.cert": ["docker", "tls", "cert"],
  "docker.tls.key": ["docker", "tls", "key"],
  "docker.caps.allowlist": ["docker", "allow_caps"],
  "docker.cleanup.container": ["docker", "gc", "container"],
  "docker.cleanup.image": ["docker", "gc", "image"],
  "docker.cleanup.image.delay": ["docker", "gc", "image_delay"],
  "docker.volumes.enabled": ["docker", "volumes", "enabled"],
  "docker.volumes.selinuxlabel": ["docker", "volumes", "selinuxlabel"],
  "docker.privileged.enabled": ["docker", "allow_privileged"],
  "docker.nvidia_runtime": ["docker", "nvidia_runtime"],
  "driver.raw_exec.enable": ["raw_exec", "enabled"],
  "driver.raw_exec.no_cgroups": ["raw_exec", "no_cgroups"],
  "driver.mock_driver.enable": ["mock_driver", "enabled"],
};

const LISTS = [
  "driver.allowlist",
  "driver.denylist",
  "env.allowlist",
  "env.denylist",
  "fingerprint.denylist",
  "secret.env.allowlist",
] as const;

/** Drivers for Nomad that Steppe lacks. In a list of drivers, they change nothing. */
const OTHER_DRIVERS = ["qemu", "exec2", "virt", "rkt", "lxc", "containerd-driver"];

const BY_ID =
  'set denied_host_uids in the plugin blocks of exec, java and raw_exec instead; "root" never runs under exec or java';

/** Nomad's options that Steppe cannot honour, and what to do instead. */
const REFUSED: ClientOptions = {
  "user.denylist": BY_ID,
  "user.checked_drivers": BY_ID,
  "fingerprint.allowlist": "remove it; to turn off a driver, use driver.denylist",
  "fingerprint.network.disallow_link_local": "remove it, and choose the address with client.network_interface",
};

/** Refuses an option that would not take effect. */
export function checkClientOptions(options: ClientOptions, refuse: Refuse): void {
  for (const [written, text] of Object.entries(options)) {
    const problem = problemOf(currentName(written), text);
    if (problem !== undefined) refuse(`client.options.${written}`, problem);
  }
}

function problemOf(name: string, text: string): string | undefined {
  const remedy = own(REFUSED, name);
  if (remedy !== undefined) return `is not supported: ${remedy}`;
  const known: readonly string[] = [...Object.keys(PLUGIN_OPTIONS), ...LISTS];
  if (!known.includes(name)) {
    // Real files often have these, which Nomad never read. The nearest option would enable raw_exec.
    const isSwitch = /^driver\.(docker|podman|exec|java|qemu)\b/.test(name);
    const hint = isSwitch ? "; remove it, or turn the driver off with driver.denylist" : didYouMean(name, known);
    return `is unknown${hint || "; remove it"}`;
  }
  if (name === "fingerprint.denylist") {
    // Steppe never asks a cloud's metadata service, so those fingerprints are always off.
    const needed = itemsOf(text).find((it) => !it.startsWith("env_"));
    return needed && `cannot turn off ${quote(needed)}: remove it from the list`;
  }
  if (name !== "driver.allowlist" && name !== "driver.denylist") return undefined;
  const unknown = itemsOf(text).find((it) => ![...DRIVER_NAMES, ...OTHER_DRIVERS].includes(it));
  return unknown && `names the unknown driver ${quote(unknown)}${didYouMean(unknown, DRIVER_NAMES) || "; remove it"}`;
}

const itemsOf = (text: string): string[] => text.split(",").flatMap((it) => it.trim() || []);

const currentName = (name: string): string =>
  name.replace(/\.white(?=list$)/, ".allow").replace(/\.black(?=list$)/, ".deny");

/** Undefined if the list is not set under either of its names. */
export function listOf(options: ClientOptions, list: (typeof LISTS)[number]): string[] | undefined {
  const texts = Object.entries(options).flatMap(([name, text]) => (currentName(name) === list ? [text] : []));
  return texts.length === 0 ? undefined : texts.flatMap(itemsOf);
}

/** What the options say about a driver, as its `plugin` block would. */
export function olderLayers(options: ClientOptions, driver: string): Layer[] {
  return Object.entries(options).flatMap(([name, text]): Layer[] => {
    const [of, option = "", inner] = own(PLUGIN_OPTIONS, currentName(name)) ?? [];
    const value = option === "allow_caps" ? itemsOf(text) : text || undefined;
    const block = { [option]: inner === undefined ? value : { [inner]: value } };
    return of === driver ? [[`client.options.${name}`, block]] : [];
  });
}

/** With `-dev`, where a job may run any program anyway, the allowlists default to all variables. */
export function envRulesOf(options: ClientOptions, dev: boolean): EnvRules {
  const usual = dev ? ["*"] : [];
  return {
    allowlist: listOf(options, "env.allowlist") ?? usual,
    denylist: listOf(options, "env.denylist"),
    forSecretPlugins: listOf(options, "secret.env.allowlist") ?? usual,
  };
}
