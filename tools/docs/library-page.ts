// The text of docs/reference/library.md, from the declarations of `steppe/testing`. A test compares the two.
// A member or type whose doc comment has `@internal` is left out.
import { join } from "node:path";
import { type Declaration, Declarations, type Documented } from "./declarations.ts";

const SOURCES = join(import.meta.dirname, "../../packages");
const WIDTH = 120;

const INTRODUCTION = `# Library reference

Everything that \`steppe/testing\` and \`steppe/vitest\` export. [A cluster in your tests](../testing/library.md) is the introduction.
A \`?\` marks an optional property or parameter. Names that end in \`Ms\` are in milliseconds. \`Client\` and the types of
the API, such as \`JobInput\`, are exports of [\`steppe/client\`](../using/client.md).

This page is generated from the library's declarations and doc comments by \`npm run docs\`.`;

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

const KIND_ORDER: Readonly<Record<Declaration["kind"], number>> = { class: 0, function: 1, interface: 2, type: 2 };

interface Entry extends Declaration {
  readonly isExported: boolean;
  /** The declarations that its signatures name. */
  readonly uses: readonly Declaration[];
}

export function libraryPage(): string {
  const entries = readEntries().sort(
    (a, b) => KIND_ORDER[a.kind] - KIND_ORDER[b.kind] || a.name.localeCompare(b.name, "en"),
  );
  const sections = SECTIONS.flatMap((section) => {
    const own = entries.filter(({ file }) => sectionOf(file) === section);
    return [`## ${section.title}`, wrap(own.map(link).join(", ")), ...own.flatMap(describe)];
  });
  return `${[INTRODUCTION, ...sections].join("\n\n")}\n`;
}

/** The exports, and the types that a reader needs in order to understand them. */
function readEntries(): Entry[] {
  const declarations = new Declarations();
  const exported = ["index.ts", "vitest.ts"].flatMap((it) => declarations.exportsOf(join(SOURCES, "library/src", it)));
  const entries = new Map<string, Entry>();
  const add = (declaration: Declaration): void => {
    const { name, file, signature } = declaration;
    const known = entries.get(name);
    if (known?.file === file) return;
    if (known !== undefined) throw new Error(`${known.file} and ${file} both declare ${name}: rename one`);
    const members = declaration.members.filter(isPublic);
    const code = [signature, ...members.map((it) => it.signature)].map(oneLine).join(" ");
    const names = [...new Set(code.match(/\b[A-Z]\w+/g))].filter((it) => it !== name).sort();
    const uses = names
      .flatMap((it) => declarations.find(file, it) ?? [])
      .filter((it) => isPublic(it) && !isOfClient(it));
    entries.set(name, { ...declaration, members, uses, isExported: exported.some((it) => it.name === name) });
    for (const used of uses) add(used);
  };
  for (const declaration of exported) add(declaration);
  return [...entries.values()];
}

function isPublic({ comment }: Documented): boolean {
  return !comment.includes("@internal");
}

function isOfClient({ file }: Declaration): boolean {
  return file.startsWith(join(SOURCES, "api-client/"));
}

function sectionOf(file: string): (typeof SECTIONS)[number] | undefined {
  return SECTIONS.findLast(({ directory }) => file.startsWith(join(SOURCES, directory, "/")));
}

/** Its paragraphs. */
function describe({ name, file, signature, comment, members, uses, isExported }: Entry): string[] {
  if (comment === "") throw new Error(`${name} in ${file} needs a doc comment: users of steppe/testing see it`);
  const items = members.map((it) =>
    wrap(asProse(it.comment), `- \`${oneLine(it.signature)}\`${it.comment && ":"}`, "  "),
  );
  return [
    `### ${name}`,
    `\`\`\`ts\n${oneLine(signature)}\n\`\`\``,
    wrap(isExported ? asProse(comment) : `${comment} This type cannot be imported by name.`),
    items.join("\n"),
    uses.length === 0 ? "" : wrap(`See ${uses.map(link).join(", ")}.`),
  ].filter((paragraph) => paragraph !== "");
}

function asProse(comment: string): string {
  return comment.replace("@deprecated", "Deprecated.");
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
