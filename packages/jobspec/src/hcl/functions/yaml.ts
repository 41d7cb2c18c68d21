// YAML as Nomad reads it: the structure of version 1.1, with merge keys, and scalars as yaml-scalars.ts describes.
import { isAlias, isMap, isScalar, isSeq, type ParsedNode, parseDocument, type YAMLMap } from "yaml";
import { describe, isList, isObject, toText, type Value } from "../value.ts";
import { type FunctionTable, type HclFunction, refuse, taking } from "./function.ts";
import { encodeYaml } from "./yaml-encode.ts";
import { scalarValue, YAML_TAG } from "./yaml-scalars.ts";

// As for JSON: what comes out of a string is not bounded by the source's own nesting.
const DEPTH_MAX = 200;
/** Values that aliases may stand for: a few bytes of them could be millions. */
const ALIASED_MAX = 100_000;
/** Characters. Reading them takes half a second. */
const TEXT_MAX = 128 * 1024;
const TAGS = new Set([
  "!",
  ..."str binary bool int float null timestamp map seq merge".split(" ").map((it) => YAML_TAG + it),
]);

export const YAML_FUNCTIONS: FunctionTable = {
  yamlencode: taking(1, 1, (value = null) => encodeYaml(value)),
  yamldecode: taking(1, 1, (text = null) => decode(toText(text), TEXT_MAX)),
};

/** `yamldecode` for one file: all its calls together read no more than one of them may. */
export function rationedYamlDecode(): HclFunction {
  let left = TEXT_MAX;
  return taking(1, 1, (value = null) => {
    const text = toText(value);
    const decoded = decode(text, left);
    left -= text.length;
    return decoded;
  });
}

function decode(text: string, most: number): Value {
  if (text.length > most) return refuse(`more than ${TEXT_MAX / 1024} KiB of YAML in one file`);
  const source = text.replace(/\r\n?/g, "\n");
  const document = parseDocument(source, {
    schema: "failsafe",
    resolveKnownTags: false,
    merge: false,
    // Below this level the library would not report a second document.
    logLevel: "error",
    uniqueKeys: false,
  });
  // Nomad needs no space before a comment.
  const problem = document.errors.find(({ message }) => !message.startsWith("Comments must be separated"));
  if (problem?.code === "MULTIPLE_DOCS") return refuse("malformed YAML: only a single document is allowed");
  if (problem !== undefined) return refuse(`malformed YAML: ${problem.message.split(":\n")[0]}`);
  return new Decoder(source).value(document.contents, 0);
}

interface Anchored {
  readonly value: Value;
  /** How many values it consists of, and how deeply they are nested. */
  readonly size: number;
  readonly height: number;
}

class Decoder {
  readonly #source: string;
  /** Undefined while the anchor's own value is being read. */
  readonly #anchors = new Map<string, Anchored | undefined>();
  #size = 0;
  #aliased = 0;
  #deepest = 0;

  constructor(source: string) {
    this.#source = source;
  }

  value(node: ParsedNode | null, depth: number): Value {
    if (node === null) return null;
    if (isAlias(node)) return this.#alias(node.source, depth);
    if (node.anchor === undefined) return this.#content(node, depth);
    const [sizeBefore, deepestBefore] = [this.#size, this.#deepest];
    this.#anchors.set(node.anchor, undefined);
    this.#deepest = depth;
    const value = this.#content(node, depth);
    this.#anchors.set(node.anchor, { value, size: this.#size - sizeBefore, height: this.#deepest - depth });
    this.#deepest = Math.max(this.#deepest, deepestBefore);
    return value;
  }

  #count(size: number, depth: number): void {
    if (depth > DEPTH_MAX) refuse(`nested more than ${DEPTH_MAX} levels deep`);
    this.#size += size;
    this.#deepest = Math.max(this.#deepest, depth);
  }

  #alias(name: string, depth: number): Value {
    const anchored = this.#anchors.get(name);
    if (anchored === undefined) {
      const problem = this.#anchors.has(name) ? "is used inside its own value" : "is not defined";
      return refuse(`malformed YAML: the anchor ${JSON.stringify(name)} ${problem}`);
    }
    this.#aliased += anchored.size;
    if (this.#aliased > ALIASED_MAX) return refuse(`the aliases stand for more than ${ALIASED_MAX} values`);
    this.#count(anchored.size, depth + anchored.height);
    return anchored.value;
  }

  #content(node: ParsedNode, depth: number): Value {
    this.#count(1, depth);
    if (node.tag !== undefined && !TAGS.has(node.tag)) return refuse(`unsupported YAML tag ${node.tag}`);
    if (isSeq(node)) return node.items.map((item) => this.value(item, depth + 1));
    if (isMap(node)) return this.#map(node as YAMLMap.Parsed, depth);
    return isScalar(node) ? scalarValue(node, this.#source) : null;
  }

  /** What comes later wins: a repeated key, and also a merged one over a key that stands before the `<<`. */
  #map(map: YAMLMap.Parsed, depth: number): Value {
    const entries = map.items.flatMap(({ key, value }): [string, Value][] => {
      const isMerge = isScalar(key) && (key.tag === undefined ? key.source === "<<" : key.tag === `${YAML_TAG}merge`);
      if (!isMerge) return [[keyText(this.value(key, depth + 1)), this.value(value, depth + 1)]];
      const merged = this.value(value, depth + 1);
      return (isList(merged) ? merged : [merged]).flatMap((it) =>
        isObject(it) ? Object.entries(it) : refuse(`malformed YAML: cannot merge ${describe(it)} into a mapping`),
      );
    });
    return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)));
  }
}

function keyText(key: Value): string {
  return typeof key === "object" ? refuse(`malformed YAML: a key cannot be ${describe(key)}`) : toText(key);
}
