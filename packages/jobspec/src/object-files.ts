// Files of namespaces, node pools, variables and volumes, as their commands take them.
import { didYouMean } from "@steppe/model/did-you-mean";
import type { Body } from "./hcl/ast.ts";
import { EMPTY_SCOPE, evaluate } from "./hcl/evaluate.ts";
import { parseHcl } from "./hcl/parse.ts";
import { BodyReader } from "./hcl/reader.ts";
import { errorAt } from "./hcl/source.ts";
import { constraint } from "./job/blocks/placement.ts";
import { decodeBody } from "./job/decode.ts";
import { type BlockSchema, type Json, list, named, one } from "./job/schema.ts";

const CAPABILITIES: BlockSchema = {
  attributes: {
    enabled_task_drivers: ["EnabledTaskDrivers", "strings"],
    disabled_task_drivers: ["DisabledTaskDrivers", "strings"],
    enabled_network_modes: ["EnabledNetworkModes", "strings"],
    disabled_network_modes: ["DisabledNetworkModes", "strings"],
  },
};

/** Which pools, or clusters of something else, the jobs of a namespace may use. */
const CHOICE: BlockSchema = {
  attributes: { default: ["Default", "string"], allowed: ["Allowed", "strings"], denied: ["Denied", "strings"] },
};

const NAMESPACE: BlockSchema = {
  attributes: {
    name: ["Name", "string"],
    description: ["Description", "string"],
    quota: ["Quota", "string"],
    meta: ["Meta", "texts"],
    required_extra_claims: ["RequiredExtraClaims", "texts"],
    optional_extra_claims: ["OptionalExtraClaims", "texts"],
  },
  blocks: {
    capabilities: one("Capabilities", () => CAPABILITIES),
    node_pool_config: one("NodePoolConfiguration", () => CHOICE),
    vault: one("VaultConfiguration", () => CHOICE),
    consul: one("ConsulConfiguration", () => CHOICE),
  },
};

const SCHEDULER: BlockSchema = {
  attributes: {
    scheduler_algorithm: ["SchedulerAlgorithm", "string"],
    memory_oversubscription_enabled: ["MemoryOversubscriptionEnabled", "bool"],
  },
};

const NODE_POOL: BlockSchema = {
  attributes: {
    description: ["Description", "string"],
    meta: ["Meta", "texts"],
    node_identity_ttl: ["NodeIdentityTTL", "duration"],
  },
  blocks: { scheduler_config: one("SchedulerConfiguration", () => SCHEDULER) },
};

const NODE_POOL_FILE: BlockSchema = { attributes: {}, blocks: { node_pool: named("NodePools", () => NODE_POOL) } };

/** The API's JSON. Throws with the place of what is wrong. */
/** Nomad reads it as HCL 1, in which the `${job.id}` of a claim is text. Earlier Steppe releases read it as HCL 2. */
export function parseNamespace(text: string, filename: string): Json {
  try {
    return decodeBody(parseHcl(text, filename), NAMESPACE, EMPTY_SCOPE);
  } catch {
    return decodeBody(parseHcl(text, filename, { dialect: "hcl1" }), NAMESPACE, EMPTY_SCOPE);
  }
}

export function parseNodePool(text: string, filename: string): Json {
  const { NodePools = [] } = decodeBody(parseHcl(text, filename), NODE_POOL_FILE, EMPTY_SCOPE);
  const [pool, another] = NodePools as Json[];
  if (pool === undefined || another !== undefined)
    throw new Error(`${filename} must contain exactly one block: node_pool "name" { … }`);
  return pool;
}

export interface VariableFile {
  readonly Items: Record<string, string>;
  readonly Path?: string | undefined;
  readonly Namespace?: string | undefined;
  readonly ModifyIndex?: number | undefined;
}

/** A whole variable, or only its items. It is HCL 1, in which `${` is text. */
export function parseVariable(text: string, filename: string): VariableFile {
  const body = parseHcl(text, filename, { dialect: "hcl1" });
  const file = new BodyReader(body);
  const blocks = [...file.blocks("items"), ...file.blocks("Items")];
  if (blocks.length === 0) return { Items: itemsOf(body) };
  const field = (...names: string[]): string | undefined => {
    const found = names.map((name) => body.attributes.get(name)).find((it) => it !== undefined);
    return found && String(evaluate(found.value, EMPTY_SCOPE));
  };
  return {
    Items: Object.fromEntries(blocks.flatMap((it) => Object.entries(itemsOf(it.body)))),
    Path: field("path", "Path"),
    Namespace: field("namespace", "Namespace"),
    ModifyIndex: Number(field("modify_index", "ModifyIndex") ?? 0),
  };
}

function itemsOf({ attributes, blocks }: Body): Record<string, string> {
  for (const { type, at } of blocks)
    throw errorAt(at, `an item must be a string, not a block${didYouMean(type, ["items"])}`);
  const entries = [...attributes.values()].map(({ name, value, at }) => {
    const item = evaluate(value, EMPTY_SCOPE);
    if (typeof item === "object") throw errorAt(at, `item ${JSON.stringify(name)} must be a string`);
    return [name, String(item)];
  });
  return Object.fromEntries(entries);
}

const VOLUME_CAPABILITY: BlockSchema = {
  attributes: { access_mode: ["AccessMode", "string"], attachment_mode: ["AttachmentMode", "string"] },
};

const VOLUME: BlockSchema = {
  attributes: {
    type: ["Type", "string"],
    id: ["ID", "string"],
    name: ["Name", "string"],
    namespace: ["Namespace", "string"],
    plugin_id: ["PluginID", "string"],
    node_pool: ["NodePool", "string"],
    node_id: ["NodeID", "string"],
    host_path: ["HostPath", "string"],
    capacity: ["capacity", "string"],
    capacity_min: ["least", "string"],
    capacity_max: ["most", "string"],
    parameters: ["Parameters", "texts"],
  },
  blocks: {
    constraint: list("Constraints", constraint),
    capability: list("RequestedCapabilities", () => VOLUME_CAPABILITY),
  },
  finish: ({ Type: _, capacity, least, most, ...fields }) => ({
    ...fields,
    CapacityBytes: bytesOf("capacity", capacity),
    RequestedCapacityMinBytes: bytesOf("capacity_min", least),
    RequestedCapacityMaxBytes: bytesOf("capacity_max", most),
  }),
};

/** A dynamic host volume. It is HCL 1, so that a constraint's `${attr.…}` is text. */
export function parseVolume(text: string, filename: string): Json {
  const body = parseHcl(text, filename, { dialect: "hcl1" });
  const type = body.attributes.get("type");
  if (type === undefined || evaluate(type.value, EMPTY_SCOPE) !== "host") {
    throw new Error(`${filename} must set type = "host"; CSI volumes are not supported`);
  }
  return decodeBody(body, VOLUME, EMPTY_SCOPE);
}

/** `10G` is decimal, `10GiB` binary. */
function bytesOf(option: string, size: unknown = "0"): number {
  const [, number, prefix = "", binary] = /^(\d+(?:\.\d+)?) *(?:([kmgtp])(i)?)?b?$/i.exec(String(size)) ?? [];
  if (number === undefined) throw new Error(`${option} must be a size such as "10GiB", got ${JSON.stringify(size)}`);
  return Math.floor(Number(number) * (binary ? 1024 : 1000) ** ("kmgtp".indexOf(prefix.toLowerCase() || "?") + 1));
}
