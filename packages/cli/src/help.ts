import type { Command } from "./command.ts";
import type { Flag } from "./command-line.ts";

/** The width of a standard terminal. */
export const WIDTH = 80;
const COLUMN = 25;

type NamedFlag = readonly [name: string, flag: Flag];

export function helpOf(command: Command): string {
  const { usage, description, subcommands = {}, epilogue = "" } = command;
  // Flags that have a `section` heading are listed once, after the subcommands, because subcommands share them.
  const sections = Map.groupBy(allFlags(command), ([, { section }]) => section);
  sections.delete(undefined);
  const paragraphs = [
    [`Usage: steppe ${usage.replaceAll("\n", "\n       steppe ")}`],
    ...paragraphsOf(description).map(paragraphLines),
    ownRows(command, "  "),
    ...Object.entries(subcommands).map(([name, it]) => [helpRow(`  ${name}`, it.description), ...ownRows(it, "    ")]),
    ...[...sections].map(([heading, flags]) => [`${heading}:`, ...flags.map((it) => flagRow(it, "  "))]),
    ...paragraphsOf(epilogue).map(paragraphLines),
  ];
  return paragraphs.flatMap((lines) => lines.join("\n") || []).join("\n\n");
}

/** The flags of a command and of its subcommands. */
export function allFlags(command: Command): ReadonlyMap<string, Flag> {
  return new Map([...Object.values(command.subcommands ?? {}), command].flatMap(({ flags }) => Object.entries(flags)));
}

/** A term, and its wrapped description in a second column. */
export function helpRow(term: string, description: string): string {
  const newLine = `\n${" ".repeat(COLUMN)}`;
  const lines = wrap(description, WIDTH - COLUMN);
  return (term.length < COLUMN ? term.padEnd(COLUMN) : term + newLine) + lines.join(newLine);
}

export interface Paragraph {
  readonly text: string;
  /** An example or a table, whose lines and spaces must stay as they are. */
  readonly isVerbatim: boolean;
}

/** Splits text at blank lines. A paragraph that is indented by four spaces, or has columns, is verbatim. */
export function paragraphsOf(text: string): Paragraph[] {
  return text
    .split("\n\n")
    .filter((it) => it !== "")
    .map((it) =>
      /^ {4}|\S {2}/m.test(it) ? { text: it, isVerbatim: true } : { text: oneLine(it), isVerbatim: false },
    );
}

export function oneLine(text: string): string {
  return text.trim().replace(/\s+/g, " ");
}

/** `wrap-ansi` 11.0 took about 80 ms of CPU time to load, in place of this one expression. */
export function wrap(text: string, width: number): string[] {
  return oneLine(text).match(new RegExp(`\\S.{0,${width - 1}}(?= |$)|\\S+`, "g")) ?? [];
}

function paragraphLines({ text, isVerbatim }: Paragraph): string[] {
  if (isVerbatim) return [text.startsWith(" ") ? text : `  ${text}`];
  return wrap(text, WIDTH - 2).map((line) => `  ${line}`);
}

function ownRows({ flags }: Command, indent: string): string[] {
  const own = Object.entries(flags).filter(([, { section }]) => section === undefined);
  return own.map((it) => flagRow(it, indent));
}

function flagRow([name, { suffix, description }]: NamedFlag, indent: string): string {
  return helpRow(`${indent}-${name}${suffix}`, description);
}
