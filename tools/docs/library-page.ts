// The text of docs/reference/library.md, from the declarations of `steppe/testing`. A test compares the two.
// It describes what users call or pass, and only names the other exports. A member with `@internal` is left out.
import { join } from "node:path";
import { type Declaration, Declarations, type Documented } from "./declarations.ts";

const SOURCES = join(import.meta.dirname, "../../packages");
const WIDTH = 120;

const INTRODUCTION = `# Library reference

The classes, functions and options of \`steppe/testing\` and \`steppe/vitest\`. [A cluster in your tests](../testing/library.md) is the
introduction. Your editor shows the types, each method's full description, and the fields of results.

A \`?\` marks what is optional, and names that end in \`Ms\` are in milliseconds. The properties of a \`Scenario\` and its parts are
[the keys of a scenario file](scenarios.md), in camel case.

This page is generated from the library's declarations by \`npm run docs\`.`;

/** A declaration belongs to the last section whose directory contains its file. */
const SECTIONS = [
  { title: "Clusters", directory: "" },
  { title: "Jobs and services", directory: "cluster/src/jobs" },
  { title: "Clusters in containers", directory: "cluster/src/backends/docker" },
  { title: "Vitest and testcontainers", directory: "library" },
  { title: "Chaos runs", directory: "chaos" },
  { title: "Histories", directory: "checkers" },
  { title: "Fault reports and the ledger", directory: "cluster/src/ledger" },
] as const;

/** Their fields are the keys of a scenario file, which its own page describes. */
const SCENARIO_PARTS = [
  ...["Scenario", "JobSource", "Probe", "ProbeLimits", "Step", "Check", "CustomFault", "Expectations"],
  ...["ScenarioCommand", "CommandOptions"],
];

/** The interfaces that users write or call. Those whose names end in `Options` need not be listed. */
const USED_DIRECTLY = new Set([
  ...["ClusterProcess", "Corruption", "LinkQuality", "PacketQuality", "Workload", "ClientSession"],
  ...SCENARIO_PARTS,
]);

const KIND_ORDER: Readonly<Record<Declaration["kind"], number>> = { class: 0, function: 1, interface: 2, type: 2 };

type Entries = ReadonlyMap<string, Declaration>;

export function libraryPage(): string {
  const declarations = new Declarations();
  const exported = ["index.ts", "vitest.ts"].flatMap((it) => declarations.exportsOf(join(SOURCES, "library/src", it)));
  for (const { name, file, comment } of exported)
    if (comment === "") throw new Error(`${name} in ${file} needs a doc comment: users of steppe/testing see it`);
  const entries = readEntries(declarations, exported);
  const named = exported.filter(({ name }) => !entries.has(name));

  const sections = SECTIONS.flatMap((section) => {
    const own = (all: Iterable<Declaration>) =>
      [...all].filter(({ file }) => sectionOf(file) === section).sort(inOrder);
    const types = own(named).map(({ name }) => `\`${name}\``);
    return [
      `## ${section.title}`,
      types.length === 0 ? "" : wrap(types.join(", "), "Other types:"),
      ...own(entries.values()).flatMap((it) => describe(it, entries)),
    ];
  });
  return `${[INTRODUCTION, ...sections].filter((paragraph) => paragraph !== "").join("\n\n")}\n`;
}

/** What users call or pass: such exports, and those that their signatures lead to. */
function readEntries(declarations: Declarations, exported: readonly Declaration[]): Entries {
  const entries = new Map<string, Declaration>();
  const add = (declaration: Declaration): void => {
    const { name, file, signature } = declaration;
    const known = entries.get(name);
    if (known?.file === file || !isUsedDirectly(declaration) || !isPublic(declaration) || isOfClient(declaration))
      return;
    if (known !== undefined) throw new Error(`${known.file} and ${file} both declare ${name}: rename one`);
    const members = declaration.members.filter(isPublic);
    entries.set(name, { ...declaration, members });
    const code = [signature, ...members.map((it) => it.signature)].map(oneLine).join(" ");
    for (const used of new Set(code.match(/\b[A-Z]\w+/g))) {
      const found = declarations.find(file, used);
      if (found !== undefined) add(found);
    }
  };
  for (const declaration of exported) add(declaration);
  const stale = [...USED_DIRECTLY].find((it) => !entries.has(it));
  if (stale !== undefined) throw new Error(`steppe/testing no longer has ${stale}: remove it from USED_DIRECTLY`);
  return entries;
}

function isUsedDirectly({ kind, name }: Declaration): boolean {
  return kind === "class" || kind === "function" || name.endsWith("Options") || USED_DIRECTLY.has(name);
}

function isPublic({ comment }: Documented): boolean {
  return !comment.includes("@internal");
}

function isOfClient({ file }: Declaration): boolean {
  return file.startsWith(join(SOURCES, "api-client/"));
}

function inOrder(a: Declaration, b: Declaration): number {
  return KIND_ORDER[a.kind] - KIND_ORDER[b.kind] || a.name.localeCompare(b.name, "en");
}

function sectionOf(file: string): (typeof SECTIONS)[number] | undefined {
  return SECTIONS.findLast(({ directory }) => file.startsWith(join(SOURCES, directory, "/")));
}

/** Its paragraphs. Options have their whole comments, methods a summary, and the properties of classes only their names. */
function describe(entry: Declaration, entries: Entries): string[] {
  const { name, kind, signature, comment } = entry;
  const bases = basesOf(entry, entries);
  const inherits = bases.length === 0 ? "" : `Extends ${bases.map(link).join(" and ")}.`;
  const spanOf = (it: Documented): string => `\`${usage(it.signature, entries)}\``;
  const isOnlyNamed = (it: Documented): boolean =>
    SCENARIO_PARTS.includes(name) || (kind === "class" && !usage(it.signature, entries).endsWith(")"));
  const members = ownMembers(entry, entries);
  const named = members.filter(isOnlyNamed).map((it) => `\`${nameOf(it)}\``);
  const items = members
    .filter((it) => !isOnlyNamed(it))
    .map((it) =>
      wrap(kind === "class" ? summary(it) : asProse(it.comment), `- ${spanOf(it)}${it.comment && ":"}`, "  "),
    );
  return [
    `### ${name}`,
    kind === "function" ? spanOf({ signature, comment }) : "",
    wrap(`${asProse(comment)} ${inherits}`),
    named.length === 0 ? "" : wrap(named.join(", "), "Properties:"),
    items.join("\n"),
  ];
}

/** Without further overloads, and without overrides that say nothing new. */
function ownMembers(entry: Declaration, entries: Entries): Documented[] {
  const inherited = basesOf(entry, entries).flatMap((it) => allMembers(it, entries));
  const repeats = (it: Documented, base: Documented): boolean =>
    nameOf(it) === nameOf(base) && ["", summary(base)].includes(summary(it));
  return entry.members
    .filter((it, index, all) => all.findIndex((other) => nameOf(other) === nameOf(it)) === index)
    .filter((it) => !inherited.some((base) => repeats(it, base)));
}

/** A method's first sentence, and those that give a default, a requirement or a loss of data. */
function summary({ comment }: Documented): string {
  const sentences = asProse(comment).split(/(?<=\.) (?=[A-Z`\d])/);
  return sentences
    .filter((it, index) => index === 0 || /^(By d|D)efault|\b([Rr]equires|must|deletes)\b/.test(it))
    .join(" ");
}

function basesOf({ kind, signature }: Declaration, entries: Entries): Declaration[] {
  if (kind === "function") return [];
  const heritage = oneLine(signature).replace(/(?<=^(abstract )?\w+ \w+)<.*?> (?=extends|implements|$)/, " ");
  const names = / extends (.*?)( implements |$)/.exec(heritage)?.[1]?.replace(/Omit<(\w+).*?>/, "$1") ?? "";
  return splitList(names).flatMap((it) => entries.get(it.replace(/<.*/, "")) ?? []);
}

function allMembers(entry: Declaration, entries: Entries): Documented[] {
  return [...entry.members, ...basesOf(entry, entries).flatMap((it) => allMembers(it, entries))];
}

function nameOf({ signature }: Documented): string {
  return /^(?:function )?((?:static )?[\w.[\]]+\??)/.exec(oneLine(signature))?.[1] ?? "";
}

/** How a member or function is written in a call: its name and parameters, with only the types that `typed` keeps. */
function usage(signature: string, entries: Entries): string {
  const text = oneLine(signature).replace(/^function /, "");
  const name = nameOf({ signature, comment: "" });
  const call = /^\??(?:<.*?>)?\(/.exec(text.slice(name.length));
  if (call === null) return typed(text, entries);
  const parameters = splitList(text.slice(name.length + call[0].length));
  return `${name}(${parameters.map((it) => typed(it, entries)).join(", ")})`;
}

/** `name: Type`, if the type has an entry or lists the values or keys to choose from. Otherwise only the name. */
function typed(declaration: string, entries: Entries): string {
  const [, name = declaration, type = ""] = /^(.*?): (.*)/.exec(declaration) ?? [];
  const entry = type.match(/\w+/g)?.find((it) => entries.get(it)?.kind === "interface");
  if (/^(["\d]|\{ \w+\?)/.test(type)) return `${name}: ${type.replaceAll(" | undefined", "")}`;
  return entry === undefined || type.includes("=>") ? name.replace(/^_/, "") : `${name}: ${type}`;
}

/** The items of a list with commas, up to the parenthesis that closes it. */
function splitList(text: string): string[] {
  const items = [""];
  let depth = 0;
  for (const [token] of text.matchAll(/=>|./g)) {
    if ("([{<".includes(token)) depth++;
    if (")]}>".includes(token) && --depth < 0) break;
    items.push(token === "," && depth === 0 ? "" : items.pop() + token);
  }
  return items.map((it) => it.trim()).filter((it) => it !== "");
}

/** The page has no type parameters, and links to a class's base itself. */
function asProse(comment: string): string {
  return comment
    .replace("@deprecated", "Deprecated.")
    .replace(/ (@template .*|It inherits most methods from `\w+`\.)/, "");
}

/** Without what tells a caller nothing: `readonly`, `undefined` for what is optional, and destructuring. */
function oneLine(signature: string): string {
  const text = signature
    .replaceAll(/\/\*.*?\*\/|\breadonly |\boverride |\babstract (?!class)/gs, "")
    .replaceAll(/\s+/g, " ")
    .replaceAll(/(?<=[(,] ?)\{[^{}]*\}(?=\??:)/g, "options")
    .replaceAll("; }", " }")
    .replace(/< (.*) >\(/, "<$1>(")
    .replace(/^get (\w+)\(\)/, "$1")
    .replace(/;? ?$/, "");
  return /^\w+\?:/.test(text) ? text.replace(/ \| undefined$/, "") : text;
}

function link({ name }: Declaration): string {
  return `[${name}](#${name.toLowerCase()})`;
}

/** Never breaks inside of `first`, or of a code span. */
function wrap(text: string, first = "", indent = ""): string {
  const lines = [first];
  for (const word of text.match(/(?:`[^`]*`|\S)+/g) ?? []) {
    const line = lines.pop() ?? "";
    if (line === "") lines.push(word);
    else if (line.length + 1 + word.length > WIDTH) lines.push(line, indent + word);
    else lines.push(`${line} ${word}`);
  }
  return lines.join("\n");
}
