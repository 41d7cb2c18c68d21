import { type CommandLine, type Flags, type FlagTable, type ReadOptions, readArguments } from "./command-line.ts";

export interface Command {
  /** The usage text after `steppe`, with one line for each form of the command. */
  readonly usage: string;
  readonly description: string;
  readonly flags: FlagTable;
  /** Subcommands that this command's help lists with their flags. */
  readonly subcommands?: Readonly<Record<string, Command>>;
  /** Subcommands that the help describes only in `epilogue`, such as the fault commands of `steppe cluster`. */
  readonly verbs?: Readonly<Record<string, Command>>;
  /** Text printed at the end of the help. */
  readonly epilogue?: string;
  /** Resolves with the exit code. */
  run(args: CommandLine): Promise<number>;
}

export function subcommandsOf({ subcommands, verbs }: Command): ReadonlyMap<string, Command> {
  return new Map(Object.entries({ ...subcommands, ...verbs }));
}

interface Input<F extends FlagTable> {
  readonly flags: Flags<F>;
  /** The positional arguments. */
  readonly names: readonly string[];
  /** The unparsed arguments, to pass on to another command. */
  readonly args: CommandLine;
}

/** `Context` is what a kind of command gets besides its command line, such as an API client. */
export interface Declaration<F extends FlagTable, Context = unknown>
  extends Pick<Command, "usage" | "description">,
    ReadOptions {
  readonly flags: F;
  run(input: Input<F> & Context): Promise<number>;
}

export function command<F extends FlagTable>(declaration: Declaration<F>): Command {
  return {
    ...declaration,
    async run(args) {
      const [flags, names] = readArguments(args, declaration.flags, declaration);
      return await declaration.run({ flags, names, args });
    },
  };
}
