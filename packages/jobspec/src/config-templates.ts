// The HCL templates in a task's `config`, which its node evaluates when the task starts.
import { own, SteppeError, setOwn } from "@steppe/model";
import { evaluate } from "./hcl/evaluate.ts";
import { type HclFunction, taking } from "./hcl/functions/function.ts";
import { PURE_FUNCTIONS } from "./hcl/functions.ts";
import { parseTemplate } from "./hcl/template.ts";
import { isList, isObject, toNumber, toText, type Value } from "./hcl/value.ts";

type Strings = Readonly<Record<string, string>>;

/** Undefined if the template has no value. A number or a boolean is given as text, which drivers convert. */
export type ConfigTemplates = (text: string) => Value | undefined;

/** For all templates of one task, which run on the node agent's only thread. */
const BUDGET = 10_000;

const SHARED = "abs coalesce concat jsondecode jsonencode length lower max min strlen substr upper".split(" ");

/** A Nomad client has fewer functions than a job file, and its `reverse` takes a string. */
const FUNCTIONS: ReadonlyMap<string, HclFunction> = new Map([
  ...[...PURE_FUNCTIONS].filter(([name]) => SHARED.includes(name)),
  ["reverse", PURE_FUNCTIONS.get("strrev") as HclFunction],
  ["int", taking(1, 1, (value = null) => Math.trunc(toNumber(value)))],
  ["hasindex", taking(2, 2, (collection = null, key = null) => hasIndex(collection, key))],
]);

/** The dots in the names of `variables` make objects. `env` is offered as a map, for names that do not fit in those. */
export function configTemplates(variables: Strings, env: Strings): ConfigTemplates {
  const tree = nest(variables);
  const node = { ...(tree.node as Tree), attr: tree.attr ?? {}, meta: tree.meta ?? {} };
  const scope = {
    variables: new Map<string, Value>(Object.entries({ ...tree, node, env })),
    functions: FUNCTIONS,
    budget: { left: BUDGET },
  };
  return (text) => {
    // One that cannot be parsed costs time too.
    if (--scope.budget.left < 0) return undefined;
    try {
      const value = evaluate(parseTemplate(text, { source: { filename: "config", text }, offset: 0 }), scope);
      return isList(value) || isObject(value) ? value : toText(value);
    } catch (error) {
      if (error instanceof SteppeError) return undefined;
      throw error;
    }
  };
}

interface Tree {
  [name: string]: Tree | string;
}

/** Where a name is also the start of others, as `attr.driver.docker` is, the object wins. */
function nest(variables: Strings): Tree {
  const root: Tree = {};
  for (const [name, value] of Object.entries(variables)) {
    const path = name.split(".");
    const last = path.pop() as string;
    let tree = root;
    for (const part of path) {
      if (typeof own(tree, part) !== "object") setOwn(tree, part, {});
      tree = own(tree, part) as Tree;
    }
    if (typeof own(tree, last) !== "object") setOwn(tree, last, value);
  }
  return root;
}

function hasIndex(collection: Value, key: Value): boolean {
  if (isList(collection)) return typeof key === "number" && collection[key] !== undefined;
  return isObject(collection) && typeof key === "string" && Object.hasOwn(collection, key);
}
