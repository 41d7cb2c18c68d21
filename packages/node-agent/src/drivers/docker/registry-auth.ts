// Looks up registry credentials: in the task, then in Docker's configuration file, then from a credential helper.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { decodeUtf8 } from "@steppe/model";
import { DriverError } from "../driver.ts";
import type { DockerOptions } from "./plugin-options.ts";
import type { DockerTask } from "./task-options.ts";

export interface Credentials {
  readonly username: string;
  readonly password: string;
  readonly serveraddress?: string;
  /** Replaces the password for registries that use OAuth. */
  readonly identitytoken?: string;
}

interface DockerConfigFile {
  readonly auths?: Readonly<Record<string, Partial<Credentials> & { readonly auth?: string }>>;
  readonly credHelpers?: Readonly<Record<string, string>>;
  readonly credsStore?: string;
}

/** The key under which Docker stores the credentials for Docker Hub. */
const DOCKER_HUB = "https://index.docker.io/v1/";

/** Undefined if the registry has no configured credentials. Throws `DriverError` if the lookup fails. */
export async function credentialsFor(
  repository: string,
  task: DockerTask,
  { auth }: DockerOptions,
): Promise<Credentials | undefined> {
  const { username = "", password = "", server_address: serveraddress } = task.auth ?? {};
  if (username !== "" || password !== "") {
    return { username, password, ...(serveraddress !== undefined && { serveraddress }) };
  }
  const registry = registryOf(repository);
  try {
    const ofFile = auth.config === undefined ? undefined : await fromFile(auth.config, registry);
    return ofFile ?? (auth.helper === undefined ? undefined : await fromHelper(auth.helper, registry));
  } catch (error) {
    throw new DriverError(`Failed to find docker auth for repo "${repository}": ${(error as Error).message}`, false);
  }
}

/** `host:port/path` names its registry; other names are Docker Hub's. */
function registryOf(repository: string): string {
  const [first = "", ...rest] = repository.split("/");
  const isHost = rest.length > 0 && (/[.:]/.test(first) || first === "localhost");
  return isHost && first !== "docker.io" ? first : DOCKER_HUB;
}

async function fromFile(path: string, registry: string): Promise<Credentials | undefined> {
  const file = JSON.parse(decodeUtf8(readFileSync(path), path)) as DockerConfigFile;
  const entries = Object.entries(file.auths ?? {});
  const [, found] = entries.find(([name]) => name === registry || hostOf(name) === hostOf(registry)) ?? [];
  const { auth, username, password = "", identitytoken } = found ?? {};
  const token = identitytoken ? { identitytoken } : undefined;
  if (auth) {
    const [name = "", ...rest] = Buffer.from(auth, "base64").toString("utf8").split(":");
    return { username: name, password: rest.join(":"), ...token };
  }
  if (username || token) return { username: username ?? "", password, ...token };
  const helpers = new Map(Object.entries(file.credHelpers ?? {}));
  const helper = helpers.get(registry) ?? file.credsStore;
  return helper === undefined ? undefined : fromHelper(helper, registry);
}

const hostOf = (address: string): string => address.replace(/^https?:\/\//, "").replace(/\/.*$/, "");

/** Runs `docker-credential-<name> get`, which reads the registry from stdin and prints JSON. */
async function fromHelper(name: string, registry: string): Promise<Credentials | undefined> {
  const run = promisify(execFile)(`docker-credential-${name}`, ["get"], { timeout: 30_000 });
  // A helper may exit, or be killed, before it has read its input. `run` reports that.
  run.child.stdin?.on("error", () => undefined).end(registry);
  const response = JSON.parse((await run).stdout) as { readonly Username?: string; readonly Secret?: string };
  if (response.Username === undefined && response.Secret === undefined) return undefined;
  if (response.Username === "<token>") return { username: "", password: "", identitytoken: response.Secret ?? "" };
  return { username: response.Username ?? "", password: response.Secret ?? "" };
}
