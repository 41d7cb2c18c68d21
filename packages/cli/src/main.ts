// The command.
import { type CommandLine, UsageError } from "./command-line.ts";
import { COMMANDS, findCommand } from "./commands.ts";

const HELP_FLAGS = ["-h", "-help", "--help"];
const VERSION_FLAGS = ["-v", "-version", "--version"];

async function main(args: CommandLine): Promise<number> {
  if (process.env.COMP_LINE !== undefined) return await (await import("./complete.ts")).complete(process.env.COMP_LINE);
  const asksHelp = args[0] === "help" || (args[0] !== undefined && HELP_FLAGS.includes(args[0]));
  const words = asksHelp ? args.slice(1) : args;
  const found = findCommand(VERSION_FLAGS.includes(words[0] ?? "") ? ["version"] : words);
  if (found === undefined) return help(words);
  const { name, load, rest } = found;
  const command = await load();
  // What follows a command to run beside a task is that command's.
  const own = ["alloc exec", "var lock"].includes(name) ? rest.slice(0, 1) : rest;
  if (asksHelp || own.some((arg) => HELP_FLAGS.includes(arg))) {
    const { helpOf } = await import("./help.ts");
    process.stdout.write(`${helpOf(command)}\n`);
    return 0;
  }
  try {
    return await command.run(rest);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`steppe ${name}: ${error.message}\n\`steppe ${name} -help\` tells all options.\n`);
    return 1;
  }
}

/** Of all commands, or of those that begin with a word such as `job`. */
function help([group, ...more]: CommandLine): number {
  const names = Object.keys(COMMANDS).filter((name) => group === undefined || name.startsWith(`${group} `));
  const isUnknown = names.length === 0 || more.some((arg) => !HELP_FLAGS.includes(arg));
  const out = isUnknown ? process.stderr : process.stdout;
  if (isUnknown) out.write(`steppe: no command ${JSON.stringify([group, ...more].join(" "))}\n\n`);
  const shown = names.length === 0 ? Object.keys(COMMANDS) : names;
  const width = Math.max(...shown.map((name) => name.length));
  const rows = shown.map((name) => `    ${name.padEnd(width)}    ${COMMANDS[name]?.summary}`);
  const head = `Usage: steppe ${names.length === 0 || group === undefined ? "<command>" : `${group} <command>`} [options]`;
  out.write([head, "", "Commands:", ...rows, "", "steppe <command> -help tells its options.\n"].join("\n"));
  return isUnknown ? 127 : 0;
}

/** Exiting would drop what a slow reader has not taken yet. A reader that has gone ends the wait. */
async function flush(stream: NodeJS.WriteStream): Promise<void> {
  if (stream.writableLength > 0) await new Promise((resolve) => stream.once("error", resolve).write("", resolve));
}

const exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`steppe: ${error instanceof Error ? error.message : String(error)}\n`);
  return 1;
});
await Promise.all([flush(process.stdout), flush(process.stderr)]);
// Not left to end by itself: what failed may have left a timer or a socket behind.
process.exit(exitCode);
