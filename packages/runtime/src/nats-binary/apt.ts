import { execFile } from "node:child_process";
import { lookup } from "node:dns/promises";
import { readdir } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

const run = promisify(execFile);
const TIMEOUT_S = 3;
/** Settings under which apt reads only its sources, and writes no cache. */
const WITHOUT_LISTS = ["Dir::State::Lists=/nonexistent", "Dir::State::status=/dev/null", "Dir::Cache=/dev/null"];

/** Unpacks a package of the distribution into an empty folder. Needs no root. */
export async function unpackPackage(name: string, folder: string, signal: AbortSignal | undefined): Promise<void> {
  if (await isOffline()) throw new Error("cannot resolve the host name of any apt mirror");
  const impatient = ["-o", "Acquire::Retries=0", "-o", `Acquire::http::Timeout=${TIMEOUT_S}`];
  await run("apt-get", ["-qq", ...impatient, "download", name], { cwd: folder, signal });
  await run("dpkg-deb", ["-x", ...(await readdir(folder)), "."], { cwd: folder });
}

/** apt itself finds out only after it has read all package lists, which can take seconds. */
async function isOffline(): Promise<boolean> {
  const query = ["indextargets", "--no-release-info", "--format", "$(REPO_URI)"];
  const { stdout: uris } = await run("apt-get", [...query, ...WITHOUT_LISTS.flatMap((it) => ["-o", it])]);
  const { stdout: config } = await run("apt-config", ["dump", "Acquire"]);
  const mirrors = [...new Set(uris.trim().split("\n"))];
  const hasProxy = /proxy/i.test(config) || process.env.http_proxy || process.env.https_proxy;
  if (hasProxy || !mirrors.every((uri) => /^https?:\/\/\w/.test(uri))) return false;
  const resolving = Promise.any(mirrors.map((uri) => lookup(new URL(uri).hostname))).catch(() => undefined);
  return (await Promise.race([resolving, sleep(TIMEOUT_S * 1000, undefined, { ref: false })])) === undefined;
}
