import { Command, type CommandPiece } from "@steppe/proto";

/** How long the chunks of an incomplete command are kept, in log time. A sender gives up within seconds. */
const KEEP_NS = 10 * 60 * 1e9;
/** The limit on all buffered chunks, so that repeatedly abandoned commands cannot exhaust memory. */
const KEEP_BYTES = 128 * 1024 * 1024;

interface Cut {
  readonly name: string;
  /** The log time of the command's first chunk. */
  readonly time: number;
  readonly pieces: CommandPiece[];
}

/** Buffers the chunks of commands that are too large for one log record, until each command's last chunk arrives. */
export class CommandPieces {
  /** Oldest first. */
  readonly #cuts: Map<string, Cut> = new Map();
  #bytes = 0;

  keep(piece: CommandPiece, time: number): void {
    const cut = this.#cuts.get(piece.Cut) ?? { name: piece.Cut, time, pieces: [] };
    // Ignore a duplicate chunk, or a chunk whose predecessors were dropped.
    if (cut.pieces.length !== piece.Number) return;
    if (piece.Number === 0) this.#cuts.set(cut.name, cut);
    cut.pieces.push(piece);
    this.#bytes += piece.Bytes.length;
    for (const oldest of this.#cuts.values()) {
      if (oldest === cut || (this.#bytes <= KEEP_BYTES && oldest.time > time - KEEP_NS)) return;
      this.#drop(oldest);
    }
  }

  /** Returns the reassembled command if `command` is the chunk that completes it, and otherwise `command` itself. */
  completed(command: Command): Command {
    const piece = command.Kind?.$case === "CommandPiece" && command.Kind.value.Last ? command.Kind.value : undefined;
    const cut = piece && this.#cuts.get(piece.Cut);
    if (piece === undefined || cut === undefined || cut.pieces.length !== piece.Number) return command;
    this.#drop(cut);
    return Command.decode(Buffer.concat([...cut.pieces, piece].map(({ Bytes }) => Bytes)));
  }

  *entries(): Generator<{ readonly Piece: CommandPiece; readonly Time: number }> {
    for (const { pieces, time } of this.#cuts.values()) for (const Piece of pieces) yield { Piece, Time: time };
  }

  #drop(cut: Cut): void {
    this.#cuts.delete(cut.name);
    for (const { Bytes } of cut.pieces) this.#bytes -= Bytes.length;
  }
}
