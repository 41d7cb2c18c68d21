// Reads what a TypeScript module exports, with signatures and doc comments, by the parser that the bundler brings.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { isolatedDeclarationSync } from "rolldown/experimental";
import { type ESTree, parseSync } from "rolldown/utils";

export interface Documented {
  /** As in a `.d.ts` file. Of a class or an interface, only the head. */
  readonly signature: string;
  /** The doc comment as one line; empty if there is none. */
  readonly comment: string;
}

export interface Declaration extends Documented {
  readonly name: string;
  readonly kind: "class" | "function" | "interface" | "type";
  readonly file: string;
  /** Without private and protected ones, and without setters, which their getters describe. */
  readonly members: readonly Documented[];
}

const KINDS = {
  ClassDeclaration: "class",
  TSDeclareFunction: "function",
  TSInterfaceDeclaration: "interface",
  TSTypeAliasDeclaration: "type",
} as const;

interface Module {
  readonly text: string;
  readonly statements: ESTree.Program["body"];
  readonly comments: ReturnType<typeof parseSync>["comments"];
}

export class Declarations {
  readonly #modules = new Map<string, Module>();

  /** Throws for an export that it cannot read, so that none is left out unnoticed. */
  exportsOf(file: string): Declaration[] {
    return this.#module(file).statements.flatMap((statement) => {
      if (statement.type === "ExportAllDeclaration") return this.exportsOf(resolveImport(file, statement.source.value));
      if (statement.type !== "ExportNamedDeclaration") return [];
      const names = statement.declaration ? [idOf(statement.declaration)] : statement.specifiers.map(exportedName);
      return names.map((name) => {
        const found = this.find(file, name);
        if (found === undefined) throw new Error(`${file}: cannot read the declaration of the export "${name}"`);
        return found;
      });
    });
  }

  /** What the name means in that file. Undefined for what is global or comes from a dependency. */
  find(file: string, name: string): Declaration | undefined {
    const module = this.#module(file);
    for (const statement of module.statements) {
      const node = (statement.type === "ExportNamedDeclaration" && statement.declaration) || statement;
      if (idOf(node) === name) return declarationOf(module, node, { name, file, ...documented(module, statement) });
      const source = sourceOf(statement, name) ?? "";
      const found = /^\.|^@steppe\//.test(source) ? this.find(resolveImport(file, source), name) : undefined;
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #module(file: string): Module {
    const module = this.#modules.get(file) ?? readModule(file);
    this.#modules.set(file, module);
    return module;
  }
}

export function resolveImport(file: string, specifier: string): string {
  return specifier.startsWith(".") ? join(dirname(file), specifier) : createRequire(file).resolve(specifier);
}

function readModule(file: string): Module {
  const { code: text, errors } = isolatedDeclarationSync(file, readFileSync(file, "utf8"));
  if (errors[0] !== undefined) throw new Error(`${file}: ${errors[0].message}`);
  const { program, comments } = parseSync("module.d.ts", text);
  return { text, statements: program.body, comments };
}

function idOf(node: ESTree.Node): string {
  return "id" in node && node.id?.type === "Identifier" ? node.id.name : "";
}

function exportedName({ exported }: ESTree.ExportSpecifier): string {
  return exported.type === "Identifier" ? exported.name : exported.value;
}

/** The module from which this statement may import or re-export the name. */
function sourceOf(statement: ESTree.Node, name: string): string | undefined {
  switch (statement.type) {
    case "ImportDeclaration":
      return statement.specifiers.some(({ local }) => local.name === name) ? statement.source.value : undefined;
    case "ExportNamedDeclaration":
      return statement.specifiers.map(exportedName).includes(name) ? statement.source?.value : undefined;
    case "ExportAllDeclaration":
      return statement.source.value;
    default:
      return undefined;
  }
}

function declarationOf(
  module: Module,
  node: ESTree.Node,
  whole: Omit<Declaration, "kind" | "members">,
): Declaration | undefined {
  const kind = KINDS[node.type as keyof typeof KINDS];
  if (kind === undefined) return undefined;
  const body = node.type === "ClassDeclaration" || node.type === "TSInterfaceDeclaration" ? node.body : undefined;
  const signature = module.text.slice(node.start, body?.start ?? node.end).replace(/^declare /, "");
  const members = (body?.body ?? []).map((member) => documented(module, member));
  return {
    ...whole,
    kind,
    signature,
    members: members.filter((it) => !/^(#|private |protected |set )/.test(it.signature)),
  };
}

function documented({ text, comments }: Module, { start, end }: ESTree.Span): Documented {
  const comment = comments.findLast((it) => it.end <= start);
  const isAttached = comment?.value.startsWith("*") && text.slice(comment.end, start).trim() === "";
  return {
    signature: text.slice(start, end),
    comment: isAttached ? (comment?.value ?? "").replaceAll(/(^|\n)\s*\*? */g, " ").trim() : "",
  };
}
