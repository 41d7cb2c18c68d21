// A position in a log or file of an allocation, and the requests that read on from it.
//
// A log's `offset` counts from its oldest file, which a rotation may delete at any time. So a log is resumed from its end
// instead: early enough to include the position, which is then found by the frames' file names and offsets.
import type { ApiClient } from "../calls/api-client.ts";
import { ApiError } from "../transport/errors.ts";
import type { Transport } from "../transport/transport.ts";
import { type Frame, readFrames } from "./frames.ts";
import { joined, startOfLastLines } from "./lines.ts";

export type Source =
  | { readonly allocation: string; readonly task: string; readonly type: "stdout" | "stderr" }
  | { readonly allocation: string; readonly path: string };

export interface Start {
  /** Start this many lines before the end. */
  readonly tail?: number | undefined;
  /** Where `offset` counts from. Default: `start`. */
  readonly origin?: "start" | "end" | undefined;
  /** In bytes. */
  readonly offset?: number | undefined;
}

interface Position {
  /** The number of a log's file. */
  readonly file: number;
  readonly at: number;
}

/** A frame with the position of its data. */
type Piece = Frame & Position;

/**
 * Steppe's `Offset` is where a frame's data begins. Nomad's is where the first of the reads that it joined into the frame
 * ended. That tells the beginning only if the read filled the frame or began at 0, as it does this far before the end.
 */
const FRAME_BYTES = 64 * 1024;
const STEPPE_LOOK_BACK = 4 * 1024;
const HEARTBEAT = new Uint8Array(0);

export class FileCursor {
  /** Whether an agent has answered with frames. */
  hasOpened = false;
  isNomad = true;
  /** A followed file has been deleted. */
  isDeleted = false;
  readonly #api: ApiClient;
  readonly #source: Source;
  readonly #onLost: (error: ApiError) => unknown;
  #start: Start;
  #position: Position | undefined;

  /** `onLost` is called where a rotation has deleted output before it was read. */
  constructor(api: ApiClient, source: Source, start: Start, onLost: (error: ApiError) => unknown) {
    this.#api = api;
    this.#source = source;
    this.#start = start;
    this.#onLost = onLost;
  }

  /** Whether the next `read` gives only what is there already, and the first part of it has to be searched. */
  get isAtTail(): boolean {
    const { tail, origin, offset = 0 } = this.#start;
    return tail !== undefined || (origin === "end" && (offset > 0 || "path" in this.#source));
  }

  /** Reads until the connection ends. An empty chunk is a heartbeat. */
  async *read(follow: boolean): AsyncGenerator<Uint8Array, void> {
    if (this.isAtTail) return yield await this.#tail();
    for await (const piece of this.#fromPosition(follow)) {
      const { File, FileEvent, Data, file, at } = piece;
      if (File === "") {
        yield HEARTBEAT;
        continue;
      }
      this.isDeleted = FileEvent === "file deleted" && "path" in this.#source;
      this.#position = { file, at: at + Data.length };
      if (Data.length > 0) yield Data;
    }
  }

  async #tail(): Promise<Uint8Array> {
    const { tail, offset = 0 } = this.#start;
    for (let back = Math.max(offset, FRAME_BYTES); ; back *= 4) {
      const chunks: Uint8Array[] = [];
      let [length, end]: [number, Position | undefined] = [0, undefined];
      for await (const { Data, file, at } of this.#open("end", back, false)) {
        if (Data.length === 0) continue;
        chunks.push(Data);
        [length, end] = [length + Data.length, { file, at: at + Data.length }];
        // A task can write faster than this reads.
        if (length >= back) break;
      }
      const bytes = joined(chunks);
      const from = tail === undefined ? Math.max(0, length - offset) : startOfLastLines(bytes, tail);
      if (tail !== undefined && from === 0 && length >= back) continue;
      [this.#start, this.#position] = [{}, end];
      return bytes.subarray(from);
    }
  }

  #fromPosition(follow: boolean): AsyncGenerator<Piece, void> {
    const position = this.#position;
    if ("path" in this.#source) return this.#open("start", position?.at ?? this.#start.offset ?? 0, follow);
    return position === undefined ? this.#begin(follow) : this.#resume(position, follow);
  }

  async *#begin(follow: boolean): AsyncGenerator<Piece, void> {
    const { origin = "start", offset = 0 } = this.#start;
    let early = Math.min(offset, FRAME_BYTES);
    for await (const piece of this.#open(origin, offset - early, follow)) {
      const skipped = Math.min(early, piece.Data.length);
      early -= skipped;
      yield after(piece, skipped);
    }
  }

  async *#resume({ file, at }: Position, follow: boolean): AsyncGenerator<Piece, void> {
    let earliest: Position | undefined;
    search: for (let back = this.isNomad ? FRAME_BYTES : STEPPE_LOOK_BACK; ; back *= 4) {
      let [isFirst, hasArrived] = [true, false];
      for await (const piece of this.#open("end", back, follow, file)) {
        if (piece.File === "") {
          yield piece;
          continue;
        }
        if (isFirst && (piece.file > file || (piece.file === file && piece.at > at))) {
          const isOldest = piece.at === 0 && earliest?.at === 0 && piece.file === earliest.file;
          earliest = piece;
          if (!isOldest) continue search;
          await this.#lose(piece.file);
        }
        isFirst = false;
        hasArrived ||= piece.file > file || (piece.file === file && piece.at + piece.Data.length >= at);
        if (hasArrived) yield after(piece, piece.file === file ? Math.max(0, at - piece.at) : 0);
      }
      if (hasArrived) return;
      throw new ApiError(0, "the log ended before the part that was read already");
    }
  }

  /** Files up to `known` may be missing without loss. */
  async *#open(origin: "start" | "end", offset: number, follow: boolean, known = 0): AsyncGenerator<Piece, void> {
    const { allocation: id, ...what } = this.#source;
    const isFile = "path" in what;
    const route = isFile ? "GET /v1/client/fs/stream/{id}" : "GET /v1/client/fs/logs/{id}";
    this.isNomad = await isNomad(this.#api);
    const body = await this.#api.stream(route, { id, query: { ...what, origin, offset, follow } });
    let next: Position | undefined = isFile && origin === "start" ? { file: 0, at: offset } : undefined;
    for await (const frame of readFrames(body)) {
      this.hasOpened = true;
      const { File, FileEvent, Data, Offset } = frame;
      if (File === "") {
        yield { ...frame, file: 0, at: 0 };
        continue;
      }
      const file = isFile ? 0 : Number(File.slice(File.lastIndexOf(".") + 1));
      next ??= { file, at: this.isNomad ? Math.max(0, Offset - Data.length) : Offset };
      if (file > Math.max(next.file + 1, known)) await this.#lose(file);
      const at: number = file !== next.file || FileEvent === "file truncated" ? 0 : next.at;
      next = { file, at: at + Data.length };
      yield { ...frame, file, at };
    }
    this.hasOpened = true;
  }

  #lose(file: number): unknown {
    const text = `output is missing: log rotation deleted the files before number ${file} while they were being read`;
    return this.#onLost(new ApiError(404, text));
  }
}

const answeredByNomad = new WeakMap<Transport, boolean>();

/** Steppe names its region in a header, but not on the routes of files. */
async function isNomad(api: ApiClient): Promise<boolean> {
  const { transport } = api.connection;
  const is =
    answeredByNomad.get(transport) ?? (await api.status.leader.reply({ region: "", stale: true })).region === "";
  answeredByNomad.set(transport, is);
  return is;
}

function after(piece: Piece, skipped: number): Piece {
  return { ...piece, Data: piece.Data.subarray(skipped), at: piece.at + skipped };
}
