// nats-server as its makers publish it: one archive for each platform.
import { createHash } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { withoutCredentials } from "@steppe/model/text";
import { CHECKSUMS } from "./checksums.ts";

/** The version that the tests run on. */
export const VERSION = "2.15.1";
const RELEASES = "https://github.com/nats-io/nats-server/releases/download";
/** Short, because behind a firewall that drops packets every start of a cluster waits this long. */
const STALL_MS = 5_000;
const REDIRECTS_MAX = 10;
const PROGRESS_INTERVAL_MS = 2_000;
const GO_ARCHITECTURES = new Map([
  ["x64", "amd64"],
  ["ppc64", "ppc64le"],
  ["arm", "arm7"],
]);

export interface DownloadOptions {
  readonly onProgress?: ((line: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
  /** How long a server may stay silent. A slow download is not limited. */
  readonly stallMs?: number | undefined;
}

/** The name of an archive without its extension, and of the folder in it. */
export function releaseName(platform: string = process.platform, arch: string = process.arch): string {
  return `nats-server-v${VERSION}-${platform}-${GO_ARCHITECTURES.get(arch) ?? arch}`;
}

/** This platform's archive, verified. `STEPPE_NATS_RELEASES` names a mirror. */
export async function downloadRelease(options: DownloadOptions): Promise<Buffer> {
  const base = `${(process.env.STEPPE_NATS_RELEASES || RELEASES).replace(/\/+$/, "")}/v${VERSION}`;
  const file = `${releaseName()}.tar.gz`;
  const expected = CHECKSUMS.get(releaseName());
  if (expected === undefined) throw new Error(`Steppe has no checksum for ${file}`);
  options.onProgress?.(`Downloading nats-server from ${withoutCredentials(base)} …`);
  const archive = await download(`${base}/${file}`, options);
  const actual = createHash("sha256").update(archive).digest("hex");
  if (actual !== expected) throw new Error(`${file} has the checksum ${actual}, but Steppe expects ${expected}`);
  return archive;
}

async function download(url: string, { onProgress, signal, stallMs = STALL_MS }: DownloadOptions): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  const request = new AbortController();
  const stall = setTimeout(() => request.abort(new Error(`no data for ${stallMs / 1000} s`)), stallMs);
  const progress = setInterval(() => {
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
    onProgress?.(`Received ${(bytes / 1e6).toFixed(1)} MB of nats-server …`);
  }, PROGRESS_INTERVAL_MS);
  const cancel = () => request.abort();
  signal?.addEventListener("abort", cancel);
  try {
    signal?.throwIfAborted();
    for await (const chunk of await get(url, request.signal)) {
      stall.refresh();
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  } catch (error) {
    // A failure on several addresses has a code but no message.
    const { message, code } = (request.signal.reason ?? error) as NodeJS.ErrnoException;
    throw new Error(`${withoutCredentials(url)}: ${message || code}`, { cause: error });
  } finally {
    clearTimeout(stall);
    clearInterval(progress);
    signal?.removeEventListener("abort", cancel);
    cancel();
  }
}

/** Not `fetch`, which ignores HTTPS_PROXY unless the whole process was started with a flag. */
async function get(url: string, signal: AbortSignal, redirects: number = 0): Promise<IncomingMessage> {
  const client = url.startsWith("https:") ? await import("node:https") : await import("node:http");
  const sent = client.get(url, { agent: new client.Agent({ proxyEnv: process.env }), signal });
  // A later error also ends the response.
  sent.on("error", () => undefined);
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  const { statusCode = 0, headers } = response;
  if (statusCode === 200) return response;
  response.destroy();
  if (statusCode < 300 || statusCode >= 400 || headers.location === undefined) throw new Error(`HTTP ${statusCode}`);
  if (redirects === REDIRECTS_MAX) throw new Error("too many redirects");
  return await get(new URL(headers.location, url).href, signal, redirects + 1);
}
