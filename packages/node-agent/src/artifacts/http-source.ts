import { createWriteStream } from "node:fs";
import { join } from "node:path";
import { compose, type Readable, Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { requestOutside } from "@steppe/runtime/http-request";
import type { ArtifactLimits } from "../config.ts";
import { type Checksum, ChecksumVerifier, checksumInList, parseChecksum } from "./checksum.ts";
import type { HttpSource } from "./source.ts";

/** The size limit of a checksum file, in bytes. */
const LIST_MAX = 1024 * 1024;

/** Fetches the file into `folder` and resolves with its path. */
export async function download(
  source: HttpSource,
  headers: Readonly<Record<string, string>>,
  folder: string,
  { downloadBytesMax }: ArtifactLimits,
): Promise<string> {
  const checksum = await wantedChecksum(source, headers);
  const verifier = new ChecksumVerifier(checksum);
  const path = join(folder, source.fileName);
  let bytes = 0;
  const counted = new Transform({
    transform(data: Buffer, _, done) {
      bytes += data.length;
      verifier.add(data);
      done(bytes > downloadBytesMax ? new Error(`the download is larger than ${downloadBytesMax} bytes`) : null, data);
    },
  });
  await pipeline(await bodyOf(source.url, headers), counted, createWriteStream(path, { flags: "wx" }));
  verifier.check();
  return path;
}

async function bodyOf(url: string, headers: Readonly<Record<string, string>>): Promise<Readable> {
  const request = { headers: { "accept-encoding": "gzip", ...headers }, environment: process.env };
  const reply = await requestOutside(url, request);
  // Other successes, such as 202, 204 and 206, do not carry the whole file.
  if (reply.statusCode !== 200) {
    reply.destroy();
    throw new Error(`bad response code: ${reply.statusCode}`);
  }
  return reply.headers["content-encoding"] === "gzip" ? compose(reply, createGunzip()) : reply;
}

async function wantedChecksum(
  { checksum, url, fileName }: HttpSource,
  headers: Readonly<Record<string, string>>,
): Promise<Checksum | undefined> {
  if (checksum === "") return undefined;
  if (!checksum.startsWith("file:")) return parseChecksum(checksum);
  let list = "";
  // The checksum file's URL is absolute, or relative to the artifact's URL.
  for await (const data of await bodyOf(new URL(checksum.slice("file:".length), url).href, headers)) {
    list += data;
    if (list.length > LIST_MAX) throw new Error(`the checksum file is larger than ${LIST_MAX} bytes`);
  }
  return checksumInList(list, fileName);
}
