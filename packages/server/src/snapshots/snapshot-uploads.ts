// Receives a snapshot file for a restore in chunks, one chunk per call.
//
// 1. Chunks must arrive in file order. A repeated or skipped chunk fails the upload.
// 2. A call returns only after its chunk is consumed, so at most one chunk is buffered.
// 3. An idle upload is abandoned, on the assumption that its sender is gone.

import { timer } from "@steppe/concurrency";
import { type Clock, SteppeError } from "@steppe/model";
import type { SnapshotPiece } from "@steppe/proto";
import type { Restored } from "./snapshot-service.ts";

const IDLE_MAX_MS = 60_000;

export interface UploadDeps {
  readonly clock: Clock;
  id(): string;
  /** Replaces the region's state with the snapshot in `file`, and resolves with the new state's index. */
  restore(file: AsyncIterable<Uint8Array>): Promise<Restored>;
}

export class SnapshotUploads {
  readonly #deps: UploadDeps;
  readonly #open: Map<string, Upload> = new Map();

  constructor(deps: UploadDeps) {
    this.#deps = deps;
  }

  /** Accepts one chunk. Rejects with any error of `restore`, or with `refused` if the chunk has the wrong offset. */
  async take({ UploadID, Offset, Data, End }: SnapshotPiece): Promise<Restored & { UploadID: string }> {
    const [id, upload] = UploadID === "" ? this.#begin() : [UploadID, this.#open.get(UploadID)];
    if (upload === undefined)
      throw new SteppeError("refused", "snapshot upload not found or abandoned; start the restore again");
    const isNext = Offset === upload.bytes;
    if (!isNext) upload.fail(new SteppeError("refused", `expected snapshot offset ${upload.bytes}, not ${Offset}`));
    else if (End) upload.end();
    else upload.push(Data);
    await (isNext && !End ? Promise.race([upload.taken(), upload.restored]) : upload.restored);
    return { UploadID: id, ...(End ? await upload.restored : { Index: 0, Warnings: "" }) };
  }

  #begin(): [string, Upload] {
    const id = this.#deps.id();
    const upload = new Upload(this.#deps);
    this.#open.set(id, upload);
    const forget = () => void this.#open.delete(id);
    upload.restored.then(forget, forget);
    return [id, upload];
  }
}

class Upload {
  bytes = 0;
  readonly restored: Promise<Restored>;
  readonly #clock: Clock;
  #chunk: Uint8Array | undefined;
  #ended = false;
  #error: unknown;
  #wake: () => void = () => undefined;
  #taken: () => void = () => undefined;

  constructor({ clock, restore }: UploadDeps) {
    this.#clock = clock;
    this.restored = restore(this.#chunks());
    // Avoids an unhandled rejection. The uploading client gets an error in response to its next chunk.
    this.restored.catch(() => undefined);
  }

  push(chunk: Uint8Array): void {
    this.#chunk = chunk;
    this.bytes += chunk.length;
    this.#wake();
  }

  /** Resolves once the restore has consumed the most recently pushed chunk. */
  taken(): Promise<void> {
    return new Promise((resolve) => {
      this.#taken = resolve;
      if (this.#chunk === undefined) resolve();
    });
  }

  end(): void {
    this.#ended = true;
    this.#wake();
  }

  fail(error: unknown): void {
    this.#error = error;
    this.#wake();
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.#error !== undefined) throw this.#error;
      const chunk = this.#chunk;
      if (chunk !== undefined) {
        this.#chunk = undefined;
        this.#taken();
        yield chunk;
      } else if (this.#ended) return;
      else await this.#woken();
    }
  }

  async #woken(): Promise<void> {
    const { promise: woken, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const gone = () => this.fail(new SteppeError("refused", "the snapshot upload timed out waiting for more data"));
    const stop = timer(this.#clock, IDLE_MAX_MS, gone);
    await woken;
    stop();
  }
}
