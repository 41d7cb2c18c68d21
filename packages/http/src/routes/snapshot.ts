import { createHash, type Hash } from "node:crypto";
import { type FileHandle, mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BYTES, type HttpReply, type ObjectShape, readOptions } from "@steppe/api";
import { type Call, SteppeError } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";
import type { RegionServices, Restored, SnapshotService } from "../deps.ts";
import { dataOf } from "../reply/chunks.ts";
import { json, type RouteRequest } from "../route.ts";
import { type AgentRoute, callerAccess } from "./access.ts";

const SNAPSHOT_TYPE = "application/x-steppe-snapshot";

const RESTORED: ObjectShape = {
  fields: {
    Index: ["int64", "The index of the restored state."],
    "Warnings?": ["string", "What the operator should know about the restored state."],
  },
};

/**
 * The token is checked here only if this server saves or restores the snapshot itself. A forwarded request is checked
 * by the server that receives it.
 */
export const snapshotRoutes: readonly AgentRoute[] = [
  {
    route: "GET /v1/operator/snapshot",
    name: "operator.saveSnapshot",
    summary: "Save a snapshot of the region's state",
    returns: { raw: [SNAPSHOT_TYPE] },
    headers: ["Digest"],
    access: async (request) => {
      if (own(request) !== undefined) (await callerAccess(request))?.require("operator", "", "snapshot-save");
    },
    handle: save,
  },
  {
    route: "PUT|POST /v1/operator/snapshot",
    name: "operator.restoreSnapshot",
    summary: "Restore the region's state from a snapshot",
    body: BYTES,
    returns: { json: RESTORED },
    access: async (request) => {
      if (own(request) !== undefined && (await callerAccess(request, true))?.isManagement === false) {
        throw new SteppeError("permission-denied", "Permission denied");
      }
    },
    async handle(request) {
      const { Index, Warnings } = await (own(request)?.restore(request.bodyChunks()) ?? restoreElsewhere(request));
      return json({ Index, Warnings: Warnings || undefined });
    },
  },
];

/** The chunk size for uploading a snapshot to another server. */
const CHUNK_BYTES = 512 * 1024;
/** How long a server may take to replace its state, in nanoseconds. */
const RESTORE_MAX = 300e9;

/** Sends a snapshot file with a `Digest` header, which Nomad's clients verify. */
async function save(request: RouteRequest): Promise<HttpReply> {
  const Query = readOptions(request);
  request.mayBlock();
  const chunks = own(request)?.save(Query.AllowStale) ?? saveElsewhere(request, Query);
  const { file, digest } = await spooled(chunks);
  const headers = { Digest: `sha-256=${digest}` };
  return { type: SNAPSHOT_TYPE, headers, body: file.createReadStream({ start: 0 }) };
}

/** Hashes the stream while spooling it to an unlinked temporary file, which disappears when its handle is closed. */
async function spooled(chunks: AsyncIterable<Uint8Array>): Promise<{ file: FileHandle; digest: string }> {
  const folder = await mkdtemp(join(tmpdir(), "steppe-snapshot-"));
  const file = await open(join(folder, "snapshot"), "wx+", 0o600);
  await rm(folder, { recursive: true });
  const hash = createHash("sha256");
  try {
    await file.writeFile(hashed(chunks, hash));
  } catch (error) {
    await file.close();
    throw error;
  }
  return { file, digest: hash.digest("base64") };
}

async function* hashed(chunks: AsyncIterable<Uint8Array>, hash: Hash): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
}

/** The local snapshot service. Undefined if the request is for another region, or this agent is not a server. */
function own({ deps, params }: RouteRequest): SnapshotService | undefined {
  const { region = "" } = params;
  return region === "" || region === deps.region ? deps.snapshots?.() : undefined;
}

function saveElsewhere(request: RouteRequest, Query: QueryOptions): AsyncIterable<Uint8Array> {
  const message = { Query, Server: "", Method: "snapshot.save", Arguments: "{}", Local: false };
  return dataOf(request.deps.services.serverCalls.open(message, request));
}

/** Uploads the body in chunks, all to the server that accepted the first chunk. */
async function restoreElsewhere(request: RouteRequest): Promise<Restored> {
  // Sent as blocking queries, which get a longer timeout: each chunk waits until the receiving server has room for it,
  // and the last chunk waits until the state is replaced.
  const Query = { ...readOptions(request), MinQueryIndex: 1, MaxQueryTime: RESTORE_MAX };
  const { serverCalls } = request.deps.services;
  let [taken, Offset] = [{ Server: "", UploadID: "" }, 0];
  for await (const Data of joined(request.bodyChunks())) {
    taken = await send(serverCalls, { ...taken, Query, Offset, Data, End: false }, request);
    Offset += Data.length;
  }
  if (Offset === 0) throw new SteppeError("invalid", "Request body is empty");
  const end = { Server: taken.Server, UploadID: taken.UploadID, Query, Offset, Data: new Uint8Array(0), End: true };
  return await serverCalls.restore(end, request);
}

type Chunk = Parameters<RegionServices["serverCalls"]["restore"]>[0];

async function send(service: RegionServices["serverCalls"], chunk: Chunk, call: Call) {
  const { Server, UploadID } = await service.restore(chunk, call);
  return { Server, UploadID };
}

async function* joined(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let [waiting, bytes]: [Uint8Array[], number] = [[], 0];
  for await (const chunk of chunks) {
    waiting.push(chunk);
    bytes += chunk.length;
    if (bytes < CHUNK_BYTES) continue;
    yield Buffer.concat(waiting);
    [waiting, bytes] = [[], 0];
  }
  if (bytes > 0) yield Buffer.concat(waiting);
}
