// Keys that users choose must never be looked up in, or assigned to, a plain object as if they were names of fields:
// `map["constructor"]` is there in every object, and `map["__proto__"] = x` changes what the object is. The type
// checker knows where a key is any text, so this holds for code that nobody thought of. A name of the contract has a
// type of its own (`FieldName`) and is no such text.
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { type Expression, type Node, SyntaxKind } from "typescript/unstable/ast";
import {
  isBinaryExpression,
  isCallExpression,
  isElementAccessExpression,
  isStringLiteral,
} from "typescript/unstable/ast/is";
import { API, TypeFlags } from "typescript/unstable/sync";
import { expect, test } from "vitest";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "../..");
/**
 * `rpc` has tables by names of services and methods only; `template` and `cli` see no `model`, and ask
 * `Object.hasOwn`.
 */
const PRODUCT = /^packages\/(?!sim\/|rpc\/|template\/|cli\/)[\w-]+\/src\//;
const FOR_TESTS = /\.test\.ts$|\/testing\//;
/** The two functions that look and assign as they should. */
const OWN = "packages/proto/src/own.ts";

/** Of `map[key]`, `key in map` and `Object.assign(map, …)`: what is looked at, and the key where there is one. */
function keyed(node: Node): { readonly key: Expression | undefined } | undefined {
  if (isElementAccessExpression(node)) return { key: node.argumentExpression };
  if (isBinaryExpression(node) && node.operatorToken.kind === SyntaxKind.InKeyword) {
    return isStringLiteral(node.left) ? undefined : { key: node.left };
  }
  if (isCallExpression(node) && node.expression.getText() === "Object.assign") return { key: undefined };
  return undefined;
}

test("keys that users choose reach objects through own and setOwn only", () => {
  const api = new API({ cwd: ROOT });
  try {
    const project = api.updateSnapshot({ openProject: join(ROOT, "tsconfig.json") }).getProjects()[0];
    if (project === undefined) throw new Error("no project");
    const { program, checker } = project;
    const wrong: string[] = [];
    for (const file of program.getSourceFileNames()) {
      const path = relative(ROOT, file);
      if (!PRODUCT.test(path) || FOR_TESTS.test(path) || path === OWN) continue;
      const source = program.getSourceFile(file);
      if (source === undefined) continue;
      const found: { readonly node: Node; readonly key: Expression | undefined }[] = [];
      const visit = (node: Node): void => {
        const use = keyed(node);
        if (use !== undefined) found.push({ node, key: use.key });
        node.forEachChild(visit);
      };
      visit(source);
      const keys = found.flatMap(({ key }) => key ?? []);
      const types = keys.length === 0 ? [] : checker.getTypeAtLocation(keys);
      for (const { node, key } of found) {
        const type = key && types[keys.indexOf(key)];
        if (key !== undefined && ((type?.flags ?? 0) & TypeFlags.String) === 0) continue;
        const line = source.text.slice(0, node.getStart(source)).split("\n").length;
        wrong.push(`${path}:${line}: ${node.getText(source)}`);
      }
    }
    expect(wrong, "use own(map, key), setOwn(map, key, value) of @steppe/model, a Map, or a spread").toEqual([]);
  } finally {
    api.close();
  }
});
