// The entry point of the `steppe` command.
import { saveCodeCacheFor } from "@steppe/runtime/code-cache";
import { fileProblem } from "@steppe/runtime/unreadable";
import { subcommandsOf } from "./command.ts";
import { type CommandLine, UsageError } from "./command-line.ts";
import { findCommand } from "./commands.ts";

const HELP_FLAGS = ["-h", "-help", "--help"];
const VERSION_FLAGS = ["-v", "-version", "--version"];
/** A missing or unknown subcommand of these groups exits with 1 instead of 127. */
const STRICT_GROUPS = ["operator", "tls"];
/** These commands handle SIGHUP. Until they have installed their handlers, the signal must not kill the process. */
const RELOADING_COMMANDS = ["agent", "worker"];
const PROGRAM_RUNNERS = ["alloc exec", "var lock", "cluster exec"];
const ARGUMENTS_TOLD_APART = 4;

async function main(args: CommandLine): Promise<number> {
  if (RELOADING_COMMANDS.includes(args[0] ?? "")) process.on("SIGHUP", () => undefined);
  if (process.env.COMP_LINE !== undefined) return await (await import("./complete.ts")).complete(process.env.COMP_LINE);
  const asksHelp = args[0] === "help" || (args[0] !== undefined && HELP_FLAGS.includes(args[0]));
  const words = asksHelp ? args.slice(1) : args;
  const found = findCommand(VERSION_FLAGS.includes(words[0] ?? "") ? ["version"] : words);
  if (found === undefined) return await listCommands(words, asksHelp);
  const { name, load, rest } = found;
  const command = await load();
  const word = rest.find((arg) => !HELP_FLAGS.includes(arg)) ?? "";
  const subcommand = subcommandsOf(command).get(word);
  const fullName = subcommand === undefined ? name : `${name} ${word}`;
  // If the command runs another program, a later help flag belongs to that program.
  const own = PROGRAM_RUNNERS.includes(fullName) ? rest.slice(0, subcommand === undefined ? 1 : 2) : rest;
  if (asksHelp || own.some((arg) => HELP_FLAGS.includes(arg))) {
    const { helpOf } = await import("./help.ts");
    process.stdout.write(`${helpOf(subcommand ?? command)}\n`);
    return 0;
  }
  try {
    const exitCode = await command.run(rest);
    // With other arguments, a command often takes another path, as `job status` does.
    saveCodeCacheFor(`${fullName} ${Math.min(rest.length, ARGUMENTS_TOLD_APART)}`);
    return exitCode;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`steppe ${name}: ${error.message}\nRun \`steppe ${fullName} -help\` for usage.\n`);
    return 1;
  }
}

/** Handles a command line that names no command: lists the subcommands of its group, or prints the overview. */
async function listCommands(args: CommandLine, asksHelp: boolean): Promise<number> {
  const { groupHelp, longestGroup, overview, unknownCommand } = await import("./command-list.ts");
  const words = args.filter((arg) => !HELP_FLAGS.includes(arg));
  // The help flag stood between the words of a command, as in `job -h run`.
  if (findCommand(words) !== undefined) return await main(["help", ...words]);
  const group = longestGroup(words);
  const list = `${group.length === 0 ? overview() : groupHelp(group.join(" "))}\n`;
  const isGroup = group.length === words.length;
  const isStrict = STRICT_GROUPS.includes(group[0] ?? "");
  const wantsHelp = asksHelp || args.some((arg) => HELP_FLAGS.includes(arg));
  const needsSubcommand = isStrict || group.length > 1;
  if (isGroup && (wantsHelp || !needsSubcommand)) {
    process.stdout.write(list);
    return 0;
  }
  const problem = isGroup ? `"${group.join(" ")}" needs a subcommand\n\n${list}` : unknownCommand(words);
  process.stderr.write(`steppe: ${problem}`);
  return isStrict ? 1 : 127;
}

/** Waits for buffered output, which exiting would drop. Also returns if the reader has closed the stream. */
async function flush(stream: NodeJS.WriteStream): Promise<void> {
  if (stream.writableLength > 0) await new Promise((resolve) => stream.once("error", resolve).write("", resolve));
}

/** Rewrites Node's file errors, which give only a code and a system call, into actionable messages. */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { path, syscall = "" } = error as NodeJS.ErrnoException;
  const isOfFile = path !== undefined && syscall !== "" && !syscall.startsWith("spawn");
  return isOfFile ? `cannot access ${path}: ${fileProblem(path, error)}` : error.message;
}

async function runAndExit(): Promise<void> {
  const exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
    process.stderr.write(`steppe: ${describeError(error)}\n`);
    return 1;
  });
  await Promise.all([flush(process.stdout), flush(process.stderr)]);
  // Exit explicitly: a failed command may have left a timer or socket that keeps the process alive.
  process.exit(exitCode);
}

// If the event loop runs empty before the command has returned, report a failure.
process.once("beforeExit", () => {
  process.exitCode ||= 1;
});
// The bundle is CommonJS, which has no top-level await.
void runAndExit();
