import {
  type Attribute,
  type Body,
  BodyReader,
  EMPTY_SCOPE,
  errorAt,
  evaluate,
  formatPlace,
  type Place,
  type Value,
} from "@steppe/jobspec";
import { MILLISECOND, own, parseDuration, quote, SteppeError, setOwn } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import type { Labelled, Refused, Scalar, Table } from "./option.ts";
import { type FileOptions, OPTIONS, UNSET_BY_ZERO } from "./options.ts";
import { mergeTree, type Origin, type Settings } from "./settings.ts";

type Tree = Record<string, unknown>;

/**
 * Decodes one parsed configuration file according to the `OPTIONS` table.
 * @throws SteppeError `invalid` with file and line for a value of the wrong type, or for each unknown or refused option
 */
export function decodeSettings(body: Body): Settings {
  const decoder = new Decoder();
  const options = decoder.table(body, OPTIONS, "") as FileOptions;
  if (decoder.errors.length > 0) throw new SteppeError("invalid", lines(decoder.errors).join("\n"));
  return { options, origins: decoder.origins, warnings: lines(decoder.warnings) };
}

type Finding = readonly [at: Place, message: string];

function lines(findings: readonly Finding[]): string[] {
  return findings.toSorted(([a], [b]) => a.offset - b.offset).map(([at, message]) => `${formatPlace(at)}: ${message}`);
}

class Decoder {
  readonly origins = new Map<string, Origin>();
  readonly errors: Finding[] = [];
  readonly warnings: Finding[] = [];

  table(body: Body, table: Table, prefix: string): Tree {
    const reader = new BodyReader(body);
    const result: Tree = {};
    for (const { name: written, at } of reader.names()) {
      // As in Nomad, option names are case-insensitive.
      const name = Object.hasOwn(table, written) ? written : written.toLowerCase();
      const path = prefix + name;
      const option = own(table, name);
      if (option === undefined) this.errors.push([at, `unknown option ${prefix}${written}${hint(name, table)}`]);
      else if (option === "free") {
        const blocks = reader.blocks(written).map(({ body }) => freeBlock(body));
        setOwn(result, name, Object.fromEntries(blocks.flatMap((block) => Object.entries(block))));
      } else if (typeof option === "string") {
        const value = this.#scalar(reader, written, option, path);
        if (value !== undefined) setOwn(result, name, value);
      } else if ("block" in option) setOwn(result, name, this.#block(reader, written, option.block, path));
      else if ("labelled" in option) setOwn(result, name, this.#labelled(reader, written, option, path));
      else if ("ignored" in option) this.warnings.push([at, `${path} is ignored: ${option.ignored}`]);
      else if (!isAccepted(own(freeBlock(body), written), option)) this.errors.push([at, refusal(path, option)]);
    }
    return result;
  }

  #scalar(reader: BodyReader, name: string, kind: Scalar, path: string): unknown {
    return kind === "map" ? this.#map(reader, name, path) : this.#value(reader.attribute(name), kind, path);
  }

  #value(attribute: Attribute | undefined, kind: Scalar, path: string): unknown {
    if (attribute === undefined) return undefined;
    const value = evaluate(attribute.value, EMPTY_SCOPE);
    // As in Nomad, an empty string means unset. Generated files often contain empty strings.
    if (value === null || value === "") return undefined;
    const converted = convert(value, kind);
    if (converted === undefined) {
      throw errorAt(attribute.value.at, `${path} must be ${WANTED[kind]}, not ${describe(value)}`);
    }
    if (converted === 0 && UNSET_BY_ZERO.has(path)) return undefined;
    this.origins.set(path, attribute.value.at);
    return converted;
  }

  #map(reader: BodyReader, name: string, path: string): Record<string, string> {
    const pairs = reader.blocks(name).flatMap(({ body }) => {
      const inner = new BodyReader(body);
      return inner.names().map((member) => {
        // Unlike an option, a key counts even with an empty value.
        this.origins.set(`${path}.${member.name}`, member.at);
        const value = this.#value(inner.attribute(member.name), "string", `${path}.${member.name}`);
        return [member.name, String(value ?? "")] as const;
      });
    });
    return Object.fromEntries(pairs);
  }

  #block(reader: BodyReader, name: string, table: Table, path: string): Tree {
    return reader
      .blocks(name)
      .map(({ body, at }) => {
        this.origins.set(path, at);
        return this.table(body, table, `${path}.`);
      })
      .reduce((earlier, later) => ({ ...mergeTree(earlier, later, table) }), {});
  }

  #labelled(reader: BodyReader, name: string, option: Labelled, path: string): Tree {
    const { labelled: table, namedBy } = option;
    const blocks = new Map<string, Tree>();
    for (const { labels, body, at } of reader.blocks(name, 1)) {
      let [label = ""] = labels;
      if (option.label !== undefined && !isAccepted(label, option.label)) {
        this.errors.push([at, refusal(`${path} ${quote(label)}`, option.label)]);
        continue;
      }
      if (namedBy !== undefined) {
        const given = this.#scalar(new BodyReader(body), namedBy, "string", `${path}.${label}.${namedBy}`);
        if (given !== undefined) label += `.${given}`;
        if (blocks.has(label)) label += `.${blocks.size + 1}`;
      }
      this.origins.set(`${path}.${label}`, at);
      blocks.set(label, this.table(body, table, `${path}.${label}.`));
    }
    return Object.fromEntries(blocks);
  }
}

/** Names the nearest option of the block, or else its true place, if no more than two blocks have an option of this name. */
function hint(name: string, table: Table): string {
  const homes = pathsOf(OPTIONS, "").filter((path) => path === name || path.endsWith(`.${name}`));
  const elsewhere = homes.length === 1 || homes.length === 2 ? `; did you mean ${homes.join(" or ")}?` : "; remove it";
  return didYouMean(name, Object.keys(table)) || elsewhere;
}

function pathsOf(table: Table, prefix: string): string[] {
  return Object.entries(table).flatMap(([name, option]) => [
    prefix + name,
    ...(typeof option === "object" && "block" in option ? pathsOf(option.block, `${prefix}${name}.`) : []),
  ]);
}

/** An empty string, list or block sets nothing. Values are compared as loosely as they are converted. */
function isAccepted(value: unknown, option: Refused): boolean {
  if (value === null || value === "") return true;
  if (Array.isArray(value)) return value.every((item) => isAccepted(item, option));
  if (typeof value === "object") return Object.keys(value).length === 0;
  const text = String(value);
  return option.accepts.some((it) => (typeof it === "boolean" ? it === toBool(text) : String(it) === text));
}

function refusal(what: string, { refused, accepts }: Refused): string {
  const values = accepts.map((it) => JSON.stringify(it)).join(", ");
  return `${what} is not supported: ${refused}. Remove it${values && `, or use only ${values}`}`;
}

/** Decodes a block that has no schema. Attributes keep their values, and nested blocks become lists. */
function freeBlock(body: Body): Tree {
  const inner = body.blocks.map(({ type }) => type);
  const blocks = [...new Set(inner)].map(
    (type) => [type, body.blocks.filter((block) => block.type === type).map((block) => freeBlock(block.body))] as const,
  );
  const values = [...body.attributes.values()].map(({ name, value }) => [name, evaluate(value, EMPTY_SCOPE)] as const);
  return Object.fromEntries([...blocks, ...values]);
}

const WANTED: Readonly<Record<Scalar, string>> = {
  string: "a string",
  int: "a whole number",
  number: "a number",
  bool: "true or false",
  duration: 'a duration such as "30s" (or whole nanoseconds)',
  strings: "a list of strings",
  "strings+": "a list of strings",
  map: "a block of strings",
};

function describe(value: Value): string {
  if (Array.isArray(value)) return "a list";
  return typeof value === "object"
    ? "a block"
    : `the ${typeof value === "boolean" ? "bool" : typeof value} ${JSON.stringify(value)}`;
}

/** Converts loosely, as Nomad does: "4646" is a valid number, 1 a valid string, and a single string a valid list. */
function convert(value: Value, kind: Scalar): unknown {
  switch (kind) {
    case "string":
      return typeof value === "object" ? undefined : String(value);
    case "int":
      return toNumber(value, /^-?\d+$/);
    case "number":
      return toNumber(value, /^-?\d+(\.\d+)?$/);
    case "bool":
      return toBool(value);
    case "duration":
      return toMilliseconds(value);
    case "strings":
    case "strings+":
      return toStrings(value);
    case "map":
      return undefined;
  }
}

function toNumber(value: Value, pattern: RegExp): number | undefined {
  if (typeof value === "boolean" || typeof value === "object") return undefined;
  return pattern.test(String(value)) ? Number(value) : undefined;
}

function toBool(value: Value): boolean | undefined {
  const text = String(value);
  if (/^(1|t|T|true|True|TRUE)$/.test(text)) return true;
  return /^(0|f|F|false|False|FALSE)$/.test(text) ? false : undefined;
}

function toMilliseconds(value: Value): number | undefined {
  const nanoseconds = typeof value === "string" ? parseDuration(value) : toNumber(value, /^-?\d+$/);
  return nanoseconds === undefined ? undefined : nanoseconds / MILLISECOND;
}

function toStrings(value: Value): readonly string[] | undefined {
  const items: readonly Value[] = Array.isArray(value) ? value : [value];
  const strings = items.filter((item) => typeof item === "string");
  return strings.length === items.length ? strings.filter((item) => item !== "") : undefined;
}
