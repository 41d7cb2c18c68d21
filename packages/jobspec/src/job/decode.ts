import { own, setOwn } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import type { Body } from "../hcl/ast.ts";
import type { Scope } from "../hcl/evaluate.ts";
import { withBlocksOf } from "../hcl/reader.ts";
import { errorAt } from "../hcl/source.ts";
import { isList, isObject, type Value } from "../hcl/value.ts";
import { expandBlocks, type ScopedBlock } from "./dynamic.ts";
import type { AttributeType, BlockSchema, ChildSchema, Json } from "./schema.ts";
import { jobValue, readValue } from "./values.ts";

/**
 * A body as JSON of the API, by its schema. An option or a block that the schema does not have is an
 * error at its place, and so is one that is given too often.
 */
export function decodeBody(written: Body, schema: BlockSchema, scope: Scope, labels: readonly string[] = []): Json {
  const body = written.json ? withBlocksOf(written, labelCounts(schema)) : written;
  const fields: Json = {};
  const children = new Map<string, ScopedBlock[]>();
  const add = (block: ScopedBlock): void => {
    const others = children.get(block.type);
    if (others === undefined) children.set(block.type, [block]);
    else others.push(block);
  };
  for (const attribute of body.attributes.values()) {
    const known = own(schema.attributes, attribute.name);
    if (known !== undefined) {
      const [name, type] = known;
      const given = jobValue(attribute.value, scope);
      const value = readValue(attribute.name, written.json ? mapOfJson(given, type) : given, type, attribute.value.at);
      if (value !== undefined) setOwn(fields, name, value);
    } else if (own(schema.blocks, attribute.name) !== undefined) {
      throw errorAt(attribute.at, `"${attribute.name}" is a block; write ${attribute.name} { … }`);
    } else {
      throw errorAt(
        attribute.at,
        `an option named "${attribute.name}" is not expected here${hint(attribute.name, schema)}`,
      );
    }
  }
  for (const block of expandBlocks(body, scope)) {
    const known = own(schema.attributes, block.type);
    if (known !== undefined) addMap(fields, known, block);
    else if (own(schema.blocks, block.type) !== undefined) add(block);
    else throw errorAt(block.at, `blocks of type "${block.type}" are not expected here${hint(block.type, schema)}`);
  }
  for (const [type, blocks] of children) addChildren(fields, own(schema.blocks, type) as ChildSchema, blocks);
  return schema.finish === undefined ? fields : schema.finish(fields, labels);
}

function hint(typed: string, { attributes, blocks = {} }: BlockSchema): string {
  return didYouMean(typed, [...Object.keys(attributes), ...Object.keys(blocks)]);
}

function labelCounts({ blocks = {} }: BlockSchema): ReadonlyMap<string, number> {
  const counts = Object.entries(blocks).map(([type, { labels = 0 }]) => [type, labels] as const);
  return new Map([...counts, ["dynamic", 1]]);
}

/** In JSON a block may be a list of objects; a map that could be written as blocks adds up from them. */
function mapOfJson(value: Value, type: AttributeType): Value {
  const isMap = type === "texts" || type === "free" || type === "lists";
  if (!isMap || !isList(value) || value.length === 0 || !value.every(isObject)) return value;
  return Object.fromEntries(value.flatMap((each) => Object.entries(each)));
}

function addChildren(fields: Json, child: ChildSchema, blocks: readonly ScopedBlock[]): void {
  const decoded = blocks.map((block) => decodeChild(child, block));
  const [first, second] = decoded;
  const [, another] = blocks;
  if (child.form === "one") {
    if (second !== undefined)
      throw errorAt((another as ScopedBlock).at, `only one "${blocks[0]?.type}" block is allowed`);
    setOwn(fields, child.name, first);
  } else if (child.form === "list") {
    setOwn(fields, child.name, decoded);
  } else {
    setOwn(fields, child.name, Object.fromEntries(decoded.map((it, i) => [blocks[i]?.labels[0] ?? "", it])));
  }
}

function decodeChild(child: ChildSchema, { type, labels, body, at, scope }: ScopedBlock): Json {
  const { labels: wanted = 0, labelField } = child;
  // A group's scaling block may have a label that says nothing.
  const mayHaveMore = type === "scaling" && child.form === "one";
  if (labels.length < wanted) throw errorAt(at, `block "${type}" needs a label: ${type} "name" { … }`);
  if (labels.length > wanted && !mayHaveMore) {
    throw errorAt(at, `block "${type}" takes ${wanted === 0 ? "no label" : "one label"}`);
  }
  const decoded = decodeBody(body, schemaOf(child), scope, labels);
  return labelField === undefined ? decoded : { [labelField]: labels[0], ...decoded };
}

const schemas = new WeakMap<ChildSchema, BlockSchema>();

/** Made once: a schema is larger than most blocks. */
function schemaOf(child: ChildSchema): BlockSchema {
  const schema = schemas.get(child) ?? child.schema();
  schemas.set(child, schema);
  return schema;
}

/** `meta { a = 1 }` beside `meta = { a = 1 }`; several blocks add up. */
function addMap(fields: Json, [name, type]: readonly [string, AttributeType], block: ScopedBlock): void {
  if (type !== "texts" && type !== "free" && type !== "lists") {
    throw errorAt(block.at, `"${block.type}" is an option, not a block; write ${block.type} = …`);
  }
  if (block.labels.length > 0) throw errorAt(block.at, `block "${block.type}" takes no label`);
  const value = readValue(block.type, freeBody(block.body, block.scope, type), type, block.at);
  const all = (own(fields, name) ?? {}) as Json;
  for (const [key, one] of Object.entries(value as Json)) setOwn(all, key, one);
  setOwn(fields, name, all);
}

/**
 * A body of which nobody but its reader knows what may stand in it. Its blocks are lists of objects, labels keys. So
 * is an object that is written as an option, as Nomad's drivers read both alike.
 */
function freeBody(body: Body, scope: Scope, type: AttributeType): { readonly [key: string]: Value } {
  const options = [...body.attributes.values()].map(({ name, value }): [string, Value] => {
    const given = jobValue(value, scope);
    return [name, type === "free" && value.kind === "object" && body.json !== true ? [given] : given];
  });
  const blocks = new Map<string, Value[]>();
  for (const block of expandBlocks(body, scope)) {
    const inner = block.labels.reduceRight<Value>(
      (value, label) => ({ [label]: [value] }),
      freeBody(block.body, block.scope, type),
    );
    const others = blocks.get(block.type);
    if (others === undefined) blocks.set(block.type, [inner]);
    else others.push(inner);
  }
  return Object.fromEntries([...options, ...blocks]);
}
