// A user's Compose project, and the same project under plain Compose. Nothing here comes from Steppe.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { ComposeOptions } from "@steppe/cluster";
import { composeCommand } from "../compose.ts";

export const IMAGE = "steppe-test/compose-parity:1";
export const REGIONS = ["us", "eu"] as const;

/** How a project is run. */
export interface Trial {
  /** Without `compose`. Plain Compose gets the same profiles. */
  readonly options: ComposeOptions & { readonly lossyDisks: boolean };
  /** The path that is passed to Steppe, relative to the project's directory. */
  readonly path: string;
  /** Whether the original keeps its ports, subnets and directories while the copy runs. */
  readonly isBeside: boolean;
  /** By service. A service that is not listed is outside all faults. */
  readonly regions: Readonly<Record<string, string>>;
  readonly partitioned: string;
}

/** The part of `docker compose config` from which the observer derives its probes. */
export interface Config {
  readonly name: string;
  readonly services: Readonly<Record<string, ServiceConfig>>;
  readonly networks?: Readonly<Record<string, NetworkConfig>>;
  readonly volumes?: Readonly<Record<string, VolumeConfig>>;
}

interface ServiceConfig {
  readonly hostname?: string;
  readonly container_name?: string;
  readonly scale?: number;
  readonly deploy?: { readonly replicas?: number };
  readonly network_mode?: string;
  readonly links?: readonly string[];
  readonly extra_hosts?: readonly string[];
  readonly networks?: Readonly<Record<string, { readonly aliases?: string[]; readonly ipv4_address?: string } | null>>;
}

interface NetworkConfig {
  readonly name: string;
  readonly external?: boolean;
  readonly ipam?: { readonly config?: readonly { readonly subnet?: string; readonly ip_range?: string }[] };
}

interface VolumeConfig {
  readonly name: string;
  readonly external?: boolean;
  readonly driver_opts?: { readonly o?: string; readonly device?: string };
}

export async function run(program: string, args: readonly string[], cwd?: string): Promise<string> {
  return (await promisify(execFile)(program, args, { cwd, maxBuffer: 2 ** 26 })).stdout.trim();
}

export const docker = (...args: readonly string[]): Promise<string> => run("docker", args);

export class Original {
  readonly config: Config;
  readonly #compose: (...args: string[]) => Promise<string>;

  private constructor(config: Config, compose: (...args: string[]) => Promise<string>) {
    this.config = config;
    this.#compose = compose;
  }

  static async read(directory: string, profiles: readonly string[] = []): Promise<Original> {
    const [program = "", ...first] = composeCommand();
    const flags = profiles.map((it) => `--profile=${it}`);
    const compose = (...args: string[]) => run(program, [...first, ...flags, ...args], directory);
    return new Original(JSON.parse(await compose("config", "--format=json")), compose);
  }

  /** Also creates the external networks and volumes, with a file in each volume. Resolves with the container IDs. */
  async up(): Promise<string[]> {
    for (const name of external(this.config.networks)) await docker("network", "create", name);
    for (const name of external(this.config.volumes))
      await docker("run", "--rm", "--network=none", `--volume=${name}:/volume`, IMAGE, "touch", "/volume/precious");
    await this.#compose("up", "--detach");
    const label = `--filter=label=com.docker.compose.project=${this.config.name}`;
    return (await docker("ps", "--all", "--quiet", label)).split("\n");
  }

  async down(): Promise<void> {
    await this.#compose("down", "--volumes", "--timeout=0");
  }

  async remove(): Promise<void> {
    await this.down();
    for (const name of external(this.config.networks)) await docker("network", "rm", name);
    for (const name of external(this.config.volumes)) await docker("volume", "rm", name);
  }
}

function external(all: Config["networks"] | Config["volumes"] = {}): string[] {
  return Object.values(all).flatMap((it) => (it.external ? it.name : []));
}

export function isAtOrBelow(path: string, directory: string): boolean {
  return path === directory || path.startsWith(`${directory}/`);
}
