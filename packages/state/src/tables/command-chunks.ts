import { Command, type CommandPiece } from "@steppe/proto";

/** How long the chunks of an incomplete command are kept, in log time. A sender gives up within seconds. */
const KEEP_NS = 10 * 60 * 1e9;
/** The limit on all buffered chunks, so that repeatedly abandoned commands cannot exhaust memory. */
const KEEP_BYTES = 128 * 1024 * 1024;

interface PartialCommand {
  readonly name: string;
  /** The log time of the command's first chunk. */
  time: number;
  readonly chunks: CommandPiece[];
}

/** Buffers the chunks of commands that are too large for one log record, until each command's last chunk arrives. */
export class CommandChunks {
  /** Oldest first. */
  readonly #partials: Map<string, PartialCommand> = new Map();
  #bytes = 0;

  keep(chunk: CommandPiece, time: number): void {
    const partial = this.#partials.get(chunk.Cut) ?? { name: chunk.Cut, time, chunks: [] };
    // Ignore a duplicate chunk, or a chunk whose predecessors were dropped.
    if (partial.chunks.length !== chunk.Number) return;
    if (chunk.Number === 0) this.#partials.set(partial.name, partial);
    partial.chunks.push(chunk);
    this.#bytes += chunk.Bytes.length;
    for (const oldest of this.#partials.values()) {
      if (oldest === partial || (this.#bytes <= KEEP_BYTES && oldest.time > time - KEEP_NS)) return;
      this.#drop(oldest);
    }
  }

  /** Returns the reassembled command if `command` is the chunk that completes it, and otherwise `command` itself. */
  reassemble(command: Command): Command {
    const chunk = command.Kind?.$case === "CommandPiece" && command.Kind.value.Last ? command.Kind.value : undefined;
    const partial = chunk && this.#partials.get(chunk.Cut);
    if (chunk === undefined || partial === undefined || partial.chunks.length !== chunk.Number) return command;
    this.#drop(partial);
    return Command.decode(Buffer.concat([...partial.chunks, chunk].map(({ Bytes }) => Bytes)));
  }

  /** Keeps each command's age when the region's time is stepped. */
  shift(offsetNs: number): void {
    for (const partial of this.#partials.values()) partial.time += offsetNs;
  }

  *entries(): Generator<{ readonly Piece: CommandPiece; readonly Time: number }> {
    for (const { chunks, time } of this.#partials.values()) for (const Piece of chunks) yield { Piece, Time: time };
  }

  #drop(partial: PartialCommand): void {
    this.#partials.delete(partial.name);
    for (const { Bytes } of partial.chunks) this.#bytes -= Bytes.length;
  }
}
