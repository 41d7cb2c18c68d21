// What `steppe login` has saved. Node's modules are loaded on use, so that browsers can import this file.
import { parseAddress } from "../transport/address.ts";
import type { Environment } from "../transport/options.ts";

const FORMAT = 1;

export interface Server {
  readonly region: string;
  readonly address: string;
}

export interface Login {
  readonly file: string;
  readonly region: string;
  /** Of all regions. The first is the one that answered last. */
  readonly servers: readonly Server[];
  /** PEM. */
  readonly ca: string;
  readonly token: string;
}

export interface LoginFiles {
  readonly folder: string;
  readonly login: string;
  /** While this file exists, the login is not the default. */
  readonly paused: string;
}

export function addressesIn(servers: readonly Server[], region: string | undefined): string[] {
  return servers.filter((it) => it.region === region).map(({ address }) => address);
}

/** Only `env` says where they are, so a program that passes an environment of its own finds no login by accident. */
export function loginFiles({ XDG_CONFIG_HOME, HOME }: Environment): LoginFiles | undefined {
  // A relative path would let any working directory supply a login.
  const base = [XDG_CONFIG_HOME, HOME && `${HOME}/.config`].find((it) => it?.startsWith("/"));
  if (base === undefined) return undefined;
  const folder = `${base}/steppe/login`;
  return { folder, login: `${folder}/login.json`, paused: `${folder}/paused` };
}

/** Undefined if there is none. Throws if it is damaged or cannot be read. */
export function readLogin(file: string): Login | undefined {
  const { existsSync, readFileSync } = process.getBuiltinModule("node:fs");
  if (!existsSync(file)) return undefined;
  let problem = "it is damaged";
  try {
    const { format, region, servers, ca, token } = JSON.parse(readFileSync(file, "utf8"));
    if (format > FORMAT) problem = "a newer release of Steppe has written it";
    const isComplete =
      format === FORMAT &&
      [region, ca, token, addressesIn(servers, region)[0]].every((it) => typeof it === "string" && it !== "");
    if (isComplete && servers.every((it: Server) => parseAddress(it.address)?.protocol === "https:"))
      return { file, region, servers, ca, token };
  } catch (error) {
    // Not a parser's message, which may quote the token.
    problem = (error as { code?: string }).code ?? problem;
  }
  throw new Error(`cannot read the login in ${file}: ${problem}. Log in again, or run \`steppe logout\``);
}

export function writeLogin({ file, ...content }: Login): void {
  const { renameSync, rmSync, writeFileSync } = process.getBuiltinModule("node:fs");
  // Several commands may write at once.
  const temporary = `${file}.${Math.random().toString(36).slice(2)}`;
  try {
    writeFileSync(temporary, `${JSON.stringify({ format: FORMAT, ...content }, undefined, 2)}\n`, {
      mode: 0o600,
      flag: "wx",
      flush: true,
    });
    renameSync(temporary, file);
  } finally {
    rmSync(temporary, { force: true });
  }
}

/** Best effort: a command must also work with a full or read-only disk. */
export function saveServers({ file, token }: Login, servers: readonly Server[]): void {
  try {
    // The user may have logged out or in since. Under sudo, a new file would be root's.
    const now = readLogin(file);
    const isOwn = process.getBuiltinModule("node:fs").statSync(file).uid === process.getuid?.();
    if (isOwn && now?.token === token && JSON.stringify(now.servers) !== JSON.stringify(servers))
      writeLogin({ ...now, servers });
  } catch {
    // The next command tries again.
  }
}
