// Stands in for the servers from which job files fetch their artifacts.
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, join } from "node:path";
import { crc32 } from "node:zlib";
import type { Json } from "../../test/support/api.ts";

/** Answers every path with an archive or a file, as the path's name ends. */
export async function serveDownloads(scratch: string): Promise<{ readonly address: string; close(): void }> {
  const server = createServer((request, response) => response.end(archiveFor(request.url ?? "", scratch)));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => void server.close() };
}

/** Points the artifact at the server of `serveDownloads`. */
export function fetchHere(artifact: Json, server: string): void {
  const [address = ""] = String(artifact.GetterSource).split("?");
  const isFile = /\.\w+$/.test(basename(address)) && !address.startsWith("git") && !address.endsWith(".git");
  artifact.GetterSource = `${server}/${isFile ? basename(address) : "repository.tar.gz"}`;
  artifact.GetterOptions = {};
}

const TAR_WAYS: readonly (readonly [RegExp, readonly string[]])[] = [
  [/\.(tar\.gz|tgz)$/, ["-cz"]],
  [/\.(tar\.bz2|tbz2)$/, ["-cj"]],
  [/\.(tar\.xz|txz)$/, ["-cJ"]],
  [/\.tar$/, ["-c"]],
];

function archiveFor(path: string, scratch: string): Buffer | string {
  const folder = join(scratch, "archive");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "file"), "a file\n");
  const way = TAR_WAYS.find(([pattern]) => pattern.test(path));
  if (way !== undefined) return execFileSync("tar", [...way[1], "-C", folder, "file"]);
  if (path.endsWith(".zip")) return zipOf("file", Buffer.from("a file\n"));
  return path.endsWith(".gz") ? execFileSync("gzip", ["-c", join(folder, "file")]) : "a file\n";
}

/** One file as it is, by the format's own description: a head, the content, and the list of all there is. */
function zipOf(name: string, content: Buffer): Buffer {
  const facts = Buffer.alloc(26);
  facts.writeUInt16LE(20, 0);
  facts.writeUInt32LE(crc32(content), 10);
  facts.writeUInt32LE(content.length, 14);
  facts.writeUInt32LE(content.length, 18);
  facts.writeUInt16LE(name.length, 22);
  const file = Buffer.concat([Buffer.from("PK\x03\x04"), facts, Buffer.from(name), content]);
  const listed = Buffer.concat([Buffer.from("PK\x01\x02\x14\0"), facts, Buffer.alloc(14), Buffer.from(name)]);
  const end = Buffer.alloc(18);
  end.writeUInt16LE(1, 4);
  end.writeUInt16LE(1, 6);
  end.writeUInt32LE(listed.length, 8);
  end.writeUInt32LE(file.length, 12);
  return Buffer.concat([file, listed, Buffer.from("PK\x05\x06"), end]);
}
