// A local image registry that serves one image, exported from the engine by `docker save`.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

export interface Registry {
  /** `127.0.0.1:port` */
  readonly address: string;
  /** The requests received so far, such as "GET /v2/…". */
  readonly requests: readonly string[];
  /** Until this promise resolves, only the first half of a layer is sent. */
  stall: Promise<void> | undefined;
  /** Until this promise resolves, no request is answered. */
  held: Promise<void> | undefined;
  close(): void;
}

const MANIFEST = "application/vnd.docker.distribution.manifest.v2+json";

/** Serves `image` under any name, to clients with these credentials. */
export async function startRegistry(image: string, user: string, password: string): Promise<Registry> {
  const blobs = new Map<string, Buffer>();
  const add = (mediaType: string, data: Buffer) => {
    const digest = `sha256:${createHash("sha256").update(data).digest("hex")}`;
    blobs.set(digest, data);
    return { mediaType, size: data.length, digest };
  };
  const manifest = manifestOf(image, add);
  const digest = add(MANIFEST, manifest).digest;
  const layers: string[] = JSON.parse(String(manifest)).layers.map((it: { digest: string }) => it.digest);
  const requests: string[] = [];
  const authorization = `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
  const server: Server = createServer(async (request, response) => {
    requests.push(`${request.method} ${request.url}`);
    await registry.held;
    if (request.headers.authorization !== authorization) {
      response.writeHead(401, { "WWW-Authenticate": 'Basic realm="test"' }).end();
      return;
    }
    const [, kind, name = ""] = /^\/v2\/.+\/(manifests|blobs)\/(.+)$/.exec(request.url ?? "") ?? [];
    const blob = kind === "manifests" ? manifest : blobs.get(name);
    if (request.url === "/v2/") response.end("{}");
    else if (blob === undefined) response.writeHead(404).end();
    else {
      const type = kind === "manifests" ? MANIFEST : "application/octet-stream";
      const head = { "Content-Type": type, "Content-Length": blob.length, "Docker-Content-Digest": digest };
      const half = blob.length >> 1;
      response.writeHead(200, head).write(blob.subarray(0, half));
      if (request.method === "GET" && layers.includes(name)) await registry.stall;
      response.end(blob.subarray(half));
    }
  });
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const registry: Registry = { address, requests, stall: undefined, held: undefined, close: () => server.close() };
  return registry;
}

function manifestOf(image: string, add: (type: string, data: Buffer) => object): Buffer {
  const folder = mkdtempSync(join(tmpdir(), "steppe-registry-"));
  try {
    execFileSync("sh", ["-c", `docker save "$1" | tar -x -C "$2"`, "sh", image, folder]);
    const [saved] = JSON.parse(readFileSync(join(folder, "manifest.json"), "utf8")) as {
      readonly Config: string;
      readonly Layers: readonly string[];
    }[];
    const read = (path = "") => readFileSync(join(folder, path));
    const config = add("application/vnd.docker.container.image.v1+json", read(saved?.Config));
    const layers = (saved?.Layers ?? []).map((path) => add("application/vnd.docker.image.rootfs.diff.tar", read(path)));
    return Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: MANIFEST, config, layers }));
  } finally {
    rmSync(folder, { recursive: true });
  }
}
