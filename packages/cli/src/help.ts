import type { Command } from "./command.ts";
import type { Flag } from "./command-line.ts";

const COLUMN = 25;
/** As many words as fit between `COLUMN` and column 120. */
const LINE = /\S.{0,94}(?= |$)|\S+/g;

type NamedFlag = readonly [name: string, flag: Flag];

export function helpOf(command: Command): string {
  const { usage, description, subcommands = {}, epilogue = "" } = command;
  // Sections come last and once, because subcommands share them.
  const sections = Map.groupBy(allFlags(command), ([, { section }]) => section);
  sections.delete(undefined);
  const paragraphs = [
    [`Usage: steppe ${usage.replaceAll("\n", "\n       steppe ")}`],
    [`  ${description}`],
    ownRows(command, "  "),
    ...Object.entries(subcommands).map(([name, it]) => [helpRow(`  ${name}`, it.description), ...ownRows(it, "    ")]),
    ...[...sections].map(([heading, flags]) => [`${heading}:`, ...flags.map((it) => flagRow(it, "  "))]),
    [epilogue],
  ];
  return paragraphs.flatMap((lines) => lines.join("\n") || []).join("\n\n");
}

/** Including those of subcommands. */
export function allFlags(command: Command): ReadonlyMap<string, Flag> {
  return new Map([...Object.values(command.subcommands ?? {}), command].flatMap(({ flags }) => Object.entries(flags)));
}

/** A term, and its wrapped description in a second column. */
export function helpRow(term: string, description: string): string {
  const newLine = `\n${" ".repeat(COLUMN)}`;
  const lines = description.replace(/\s+/g, " ").match(LINE) ?? [];
  return (term.length < COLUMN ? term.padEnd(COLUMN) : term + newLine) + lines.join(newLine);
}

function ownRows({ flags }: Command, indent: string): string[] {
  const own = Object.entries(flags).filter(([, { section }]) => section === undefined);
  return own.map((it) => flagRow(it, indent));
}

function flagRow([name, { suffix, description }]: NamedFlag, indent: string): string {
  return helpRow(`${indent}-${name}${suffix}`, description);
}
