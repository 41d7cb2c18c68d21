// Interpolates references such as `${NOMAD_PORT_http}` in job fields. For `config`, see task-config.ts. Pure.
import { own } from "@steppe/model";
import type { Node } from "@steppe/proto";

const REFERENCE = /\$\{([\w.-]+)\}/g;

export type Variables = Readonly<Record<string, string>>;

/** `node.*`, `attr.*` and `meta.*` of a node. */
export function nodeVariables(node: Node, region: string): Variables {
  const result: Record<string, string> = {
    "node.unique.id": node.ID,
    "node.unique.name": node.Name,
    "node.datacenter": node.Datacenter,
    "node.region": region,
    "node.class": node.NodeClass,
    "node.pool": node.NodePool,
  };
  for (const [key, value] of Object.entries(node.Attributes)) result[`attr.${key}`] = value;
  for (const [key, value] of Object.entries(node.Meta)) result[`meta.${key}`] = value;
  return result;
}

/** An unknown reference is left as written. There is no escape syntax. */
export function interpolate(text: string, variables: Variables): string {
  return replaceReferences(text, (name) => own(variables, name));
}

export function replaceReferences(text: string, find: (name: string) => string | undefined): string {
  if (!text.includes("${")) return text;
  return text.replace(REFERENCE, (whole, name: string) => find(name) ?? find(name.replace(/^env\./, "")) ?? whole);
}

/** Interpolates both keys and values. */
export function interpolateMap(map: Variables, variables: Variables): Record<string, string> {
  const fill = (text: string) => interpolate(text, variables);
  return Object.fromEntries(Object.entries(map).map(([key, value]) => [fill(key), fill(value)]));
}

/** How far a chain of references within one block is followed. It bounds the stack. */
const CHAIN_MAX = 16;
/** The total characters that references within a block may expand to. Each reference could double a value's size. */
const COPIED_MAX = 2 ** 21;

/**
 * Interpolates a block, looking each reference up in `known`, then in the block itself, then in `inherited`. A value
 * that refers to its own name, as in `PATH = "${PATH}:/opt/bin"`, extends the inherited value.
 */
export function interpolateBlock(block: Variables, known: Variables, inherited: Variables = {}): Variables {
  const done = new Map<string, string>();
  const begun = new Set<string>();
  let room = COPIED_MAX;
  const resolve = (key: string): string | undefined => {
    const written = own(block, key);
    if (written === undefined || done.has(key) || begun.has(key) || begun.size === CHAIN_MAX) return done.get(key);
    begun.add(key);
    const value = replaceReferences(written, (name) => {
      const given = own(known, name);
      if (given !== undefined) return given;
      const found = resolve(name) ?? own(inherited, name);
      room -= found?.length ?? 0;
      return room < 0 ? undefined : found;
    });
    begun.delete(key);
    done.set(key, value);
    return value;
  };
  // Sorted, so that a cycle is cut at the same place on every node.
  const keys = Object.keys(block).sort();
  return Object.fromEntries(keys.map((key) => [interpolate(key, known), resolve(key) as string]));
}
