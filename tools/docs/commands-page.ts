// The text of docs/reference/commands.md, from the declarations of the commands. A test compares the two.
import type { Command } from "../../packages/cli/src/command.ts";
import type { Flag } from "../../packages/cli/src/command-line.ts";
import { CATEGORIES, commandsIn, GROUPS, summaryOf } from "../../packages/cli/src/command-list.ts";
import { COMMANDS, SHORT_FORMS } from "../../packages/cli/src/commands.ts";
import { oneLine, paragraphsOf, wrap } from "../../packages/cli/src/help.ts";
import { ENVIRONMENT, EXIT_CODES, INTRODUCTION, JOB_FILE_PATHS, SYNTAX, TEMPLATES } from "./commands-page-texts.ts";

type Row = readonly string[];

/** The flags that a command lists under one heading, or under none. */
interface Section {
  readonly heading: string | undefined;
  readonly table: string;
}

export async function commandsPage(): Promise<string> {
  const loading = Object.entries(COMMANDS).map(async ([name, { load }]) => [name, await load()] as const);
  const commands = new Map(await Promise.all(loading));
  const shared = sharedSections([...commands.values()]);
  const topLevel = Object.values(CATEGORIES).flat().sort();
  const blocks = [
    "# Commands",
    INTRODUCTION,
    ...Object.entries(CATEGORIES).map(([heading, names]) => table([heading.toLowerCase(), "purpose"], names.map(link))),
    "## Syntax",
    SYNTAX,
    table(
      ["short form", "command"],
      Object.entries(SHORT_FORMS).map(([form, name]) => [code(form), link(name)[0]]),
    ),
    "## Environment variables",
    "A flag's value takes precedence over its environment variable.",
    table(
      ["variable", "meaning"],
      Object.entries(ENVIRONMENT).map(([name, meaning]) => [code(name), meaning]),
    ),
    "## Exit codes",
    EXIT_CODES,
    "## Output templates",
    TEMPLATES,
    "## Paths in job files",
    JOB_FILE_PATHS,
    "## Shared options",
    "Each command names the sets of options that it accepts.",
    ...shared.flatMap(({ heading, table }) => [`### ${heading}`, table]),
    ...topLevel.flatMap((name) => {
      const command = commands.get(name);
      if (command !== undefined) return describe(`## ${name}`, command, shared);
      const names = commandsIn(name);
      return [
        `## ${name}`,
        `${GROUPS[name]}.`,
        ...(names.length > 1 ? [table(["command", "purpose"], names.map(link))] : []),
        ...names.flatMap((it) => describe(`### ${it}`, commands.get(it) as Command, shared)),
      ];
    }),
  ];
  return `${blocks.join("\n\n")}\n`;
}

function describe(title: string, command: Command, shared: readonly Section[]): string[] {
  const { usage, description, subcommands = {}, epilogue = "" } = command;
  const isShared = (section: Section) => shared.some((it) => it.table === section.table);
  const sections = sectionsOf(command);
  const links = sections.filter(isShared).map(({ heading = "" }) => `[${heading.toLowerCase()}](#${anchor(heading)})`);
  return [
    title,
    verbatim(usage.replace(/^/gm, "steppe ")),
    ...markdown(description),
    ...sections
      .filter((it) => !isShared(it))
      .flatMap(({ heading, table }) => (heading === undefined ? table : [prose(`${heading}:`), table])),
    ...(links.length > 0 ? [`Shared options: ${links.join(", ")}.`] : []),
    ...markdown(epilogue),
    // A subcommand repeats the sections of its command, which stand above.
    ...Object.entries(subcommands).flatMap(([name, it]) => {
      const flags = Object.entries(it.flags).filter(([flag]) => !Object.hasOwn(command.flags, flag));
      return describe(`#${title} ${name}`, { ...it, flags: Object.fromEntries(flags) }, shared);
    }),
  ];
}

/** Those without a heading come first. */
function sectionsOf({ flags }: Command): Section[] {
  return [...Map.groupBy(Object.entries(flags), ([, { section }]) => section)]
    .map(([heading, rows]) => ({ heading, table: table(["flag", "description"], rows.map(flagRow)) }))
    .sort((a, b) => Number(a.heading !== undefined) - Number(b.heading !== undefined));
}

/** The sections that several commands have with the same flags, the most common first. */
function sharedSections(commands: readonly Command[]): Section[] {
  const titled = commands.flatMap(sectionsOf).filter(({ heading }) => heading !== undefined);
  return [...Map.groupBy(titled, ({ table }) => table).values()]
    .filter((uses) => uses.length > 1)
    .sort((a, b) => b.length - a.length)
    .flatMap((uses) => uses.slice(0, 1));
}

function flagRow([name, { suffix, description }]: readonly [string, Flag]): Row {
  return [code(`-${name}${suffix}`), inline(description)];
}

function markdown(text: string): string[] {
  return paragraphsOf(text).map((it) => (it.isVerbatim ? verbatim(dedent(it.text)) : prose(it.text)));
}

function prose(text: string): string {
  return wrap(inline(text), 120).join("\n");
}

/** What becomes code in a description. Markdown would interpret the characters of the last kind. */
const LITERAL = new RegExp(
  [
    /`[^`]+`/,
    /"(?<command>steppe [^"]+)"/,
    /(?<=^|[ (])(?:-[a-z][\w=-]*(?: '[^']+')?|'[^']+'(?!\w))/, // a flag, or a shell word in quotes
    /(?<=^|[ (])(?:acl|server|consul|vault)\.[a-z]+(?=\.?(?: |$))/, // an option without an underscore
    /(?<=^|[ (])[^\s(]*[*_<\\$~][^\s,;)]*?(?=[.:]?(?:[\s,;)]|$))/,
  ]
    .map(({ source }) => source)
    .join("|"),
  "gi",
);

function inline(text: string): string {
  return oneLine(text).replace(LITERAL, (all, command?: string) => (all.startsWith("`") ? all : code(command ?? all)));
}

function dedent(text: string): string {
  const indent = Math.min(...text.split("\n").map((line) => line.search(/\S/)));
  return text.replace(new RegExp(`^ {${indent}}`, "gm"), "");
}

function table(head: Row, rows: readonly Row[]): string {
  const line = (cells: Row) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [head, head.map(() => "---"), ...rows].map(line).join("\n");
}

function link(name: string): [name: string, summary: string] {
  return [`[${code(name)}](#${anchor(name)})`, summaryOf(name)];
}

const anchor = (heading: string): string => heading.toLowerCase().replaceAll(" ", "-");
const code = (text: string): string => `\`${text}\``;
const verbatim = (text: string): string => `\`\`\`text\n${text}\n\`\`\``;
