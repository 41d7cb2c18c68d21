import { createHash, type Hash } from "node:crypto";
import { type FileHandle, mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readOptions } from "@steppe/api";
import { type Call, SteppeError } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import type { RegionServices, Restored, SnapshotService } from "../needs.ts";
import { dataOf } from "../reply/pieces.ts";
import { fixed, type Resource } from "../resource.ts";

export const snapshotResources: readonly Resource[] = [
  fixed("/v1/operator/snapshot", { GET: save, PUT: restore, POST: restore }),
];

/** Bytes that go to another server at once. */
const PIECE_BYTES = 512 * 1024;
/** How long a server may take to replace its state, in nanoseconds. */
const RESTORE_MAX = 300e9;

/** The region's state as a file, behind its digest, which clients of Nomad check. */
async function save(exchange: HttpExchange): Promise<void> {
  const Query = readOptions(exchange);
  exchange.mayBlock();
  const door = own(exchange);
  // What another server or region is asked, it checks itself.
  if (door !== undefined) (await exchange.callerAccess())?.require("operator", "", "snapshot-save");
  const pieces = door === undefined ? saveElsewhere(exchange, Query) : door.save();
  const { file, digest } = await spooled(pieces);
  exchange.header("Digest", `sha-256=${digest}`);
  return exchange.pipe(file.createReadStream({ start: 0 }), () => "application/x-steppe-snapshot");
}

/** Keeps all pieces on disk until they are read, in a file that has no name any more and so goes with its handle. */
async function spooled(pieces: AsyncIterable<Uint8Array>): Promise<{ file: FileHandle; digest: string }> {
  const folder = await mkdtemp(join(tmpdir(), "steppe-snapshot-"));
  const file = await open(join(folder, "snapshot"), "wx+", 0o600);
  await rm(folder, { recursive: true });
  const hash = createHash("sha256");
  try {
    await file.writeFile(hashed(pieces, hash));
  } catch (error) {
    await file.close();
    throw error;
  }
  return { file, digest: hash.digest("base64") };
}

async function* hashed(pieces: AsyncIterable<Uint8Array>, hash: Hash): AsyncGenerator<Uint8Array, void> {
  for await (const piece of pieces) {
    hash.update(piece);
    yield piece;
  }
}

async function restore(exchange: HttpExchange): Promise<void> {
  const door = own(exchange);
  if (door !== undefined && (await exchange.callerAccess())?.isManagement === false) {
    throw new SteppeError("permission-denied", "Permission denied");
  }
  const { Index, Warnings } = await (door === undefined
    ? restoreElsewhere(exchange)
    : door.restore(exchange.bodyPieces()));
  return exchange.json(JSON.stringify({ Index, Warnings: Warnings || undefined }));
}

/** Undefined where another region, or on an agent that is no server another server, is to be asked. */
function own({ needs, params }: HttpExchange): SnapshotService | undefined {
  const { region = "" } = params;
  return region === "" || region === needs.region ? needs.snapshots?.() : undefined;
}

function saveElsewhere(exchange: HttpExchange, Query: QueryOptions): AsyncIterable<Uint8Array> {
  const request = { Query, Server: "", Method: "snapshot.save", Arguments: "{}", Local: false };
  return dataOf(exchange.services(Query).serverCalls.open(request, exchange));
}

/** Sends the body piece by piece to one server of the region: the one that took the first piece. */
async function restoreElsewhere(exchange: HttpExchange): Promise<Restored> {
  // Each piece is held until the server has room for it, and the last one until the state is replaced.
  const Query = { ...readOptions(exchange), MinQueryIndex: 1, MaxQueryTime: RESTORE_MAX };
  const { serverCalls } = exchange.services(Query);
  let [taken, Offset] = [{ Server: "", UploadID: "" }, 0];
  for await (const Data of joined(exchange.bodyPieces())) {
    taken = await send(serverCalls, { ...taken, Query, Offset, Data, End: false }, exchange);
    Offset += Data.length;
  }
  if (Offset === 0) throw new SteppeError("invalid", "Request body is empty");
  const end = { Server: taken.Server, UploadID: taken.UploadID, Query, Offset, Data: new Uint8Array(0), End: true };
  return await serverCalls.restore(end, exchange);
}

type Piece = Parameters<RegionServices["serverCalls"]["restore"]>[0];

async function send(service: RegionServices["serverCalls"], piece: Piece, call: Call) {
  const { Server, UploadID } = await service.restore(piece, call);
  return { Server, UploadID };
}

async function* joined(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let [waiting, bytes]: [Uint8Array[], number] = [[], 0];
  for await (const piece of pieces) {
    waiting.push(piece);
    bytes += piece.length;
    if (bytes < PIECE_BYTES) continue;
    yield Buffer.concat(waiting);
    [waiting, bytes] = [[], 0];
  }
  if (bytes > 0) yield Buffer.concat(waiting);
}
