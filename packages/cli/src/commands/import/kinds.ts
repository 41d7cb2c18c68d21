// The kinds of object that are imported besides jobs, in dependency order.
import { isDeepStrictEqual } from "node:util";
import { type AclRole, ApiError, ignoreStatus, type NodePool } from "@steppe/api-client";
import type { Api } from "../../api/connection.ts";
import { unknownFields } from "./unknown-fields.ts";

export interface Kind {
  readonly title: string;
  /** `namespace` is `*` for all namespaces. */
  list(source: Api, target: Api, namespace: string): Promise<Item[]>;
}

export interface Item {
  readonly name: string;
  /** Reads the object from Nomad and from Steppe, and writes nothing. */
  compare(): Promise<Finding>;
}

export interface Finding {
  readonly state: "new" | "unchanged" | "differs" | "skipped";
  readonly notes?: readonly string[];
  /** Notes on settings that Steppe cannot store. */
  readonly dropped?: readonly string[];
  write?(): Promise<unknown>;
}

const namespaces: Kind = {
  title: "Namespaces",
  async list(source, target, namespace) {
    const all = (await source.call("GET /v1/namespaces")).filter(({ Name }) => ["*", Name].includes(namespace));
    return all.map((body) => ({
      name: body.Name,
      compare: async () => {
        const here = await target.call("GET /v1/namespace/{id}", { id: body.Name }).catch(ignoreStatus(404));
        return compared("Namespace", body, here, () => target.call("PUT /v1/namespace", { body }));
      },
    }));
  },
};

const nodePools: Kind = {
  title: "Node pools",
  async list(source, target) {
    const all = (await source.call("GET /v1/node/pools")).filter(({ Name }) => Name !== "all" && Name !== "default");
    return all.map((pool) => ({
      name: pool.Name,
      compare: async () => {
        const here = await target.call("GET /v1/node/pool/{id}", { id: pool.Name }).catch(ignoreStatus(404));
        const finding = compared("NodePool", pool, here, () => target.call("PUT /v1/node/pools", { body: pool }));
        return finding.state === "differs" && here !== undefined && isBare(here)
          ? { ...finding, state: "new" }
          : finding;
      },
    }));
  },
};

/** Whether the pool is unchanged since a node's registration created it, and so is safe to overwrite. */
function isBare({ Description, Meta, SchedulerConfiguration, CreateIndex, ModifyIndex }: NodePool): boolean {
  return CreateIndex === ModifyIndex && settingsOf([Description, Meta, SchedulerConfiguration]) === undefined;
}

const policies: Kind = {
  title: "ACL policies",
  list: async (source, target) =>
    (await source.call("GET /v1/acl/policies")).map(({ Name: id }) => ({
      name: id,
      compare: async () => {
        const body = settingsIn(await source.call("GET /v1/acl/policy/{id}", { id }));
        const here = await target.call("GET /v1/acl/policy/{id}", { id }).catch(ignoreStatus(404));
        return compared("AclPolicy", body, here, () => target.call("PUT /v1/acl/policy/{id}", { id, body }));
      },
    })),
};

const roles: Kind = {
  title: "ACL roles",
  list: async (source, target) =>
    (await source.call("GET /v1/acl/roles")).map((role) => ({
      name: role.Name,
      compare: async () => {
        const here = await target.call("GET /v1/acl/role/name/{id}", { id: role.Name }).catch(ignoreStatus(404));
        const body = { ...roleSettings(role), ID: here?.ID };
        const write = () =>
          here
            ? target.call("PUT /v1/acl/role/{id}", { id: here.ID, body })
            : target.call("PUT /v1/acl/role", { body });
        return compared("AclRole", roleSettings(role), here && roleSettings(here), write);
      },
    })),
};

function roleSettings({ ID: _id, Policies, ...settings }: AclRole): object {
  return { ...settingsIn(settings), Policies: Policies?.toSorted((a, b) => (a.Name < b.Name ? -1 : 1)) };
}

const variables: Kind = {
  title: "Variables",
  list: async (source, target, asked) =>
    (await source.call("GET /v1/vars", { namespace: asked })).map(({ Namespace: namespace, Path: id }) => ({
      name: `${id} (namespace ${namespace})`,
      compare: async () => {
        const there = await source.call("GET /v1/var/{id}", { id, namespace });
        const { Items } = there;
        if (Object.keys(Items ?? {}).length === 0)
          return { state: "skipped", notes: ["the variable has no items, only a lock"] };
        const here = await target.call("GET /v1/var/{id}", { id, namespace }).catch(ignoreStatus(404));
        const request = { id, namespace, body: { Path: id, Items }, query: { cas: here?.ModifyIndex ?? 0 } };
        const state = here === undefined ? "new" : isDeepStrictEqual(Items, here.Items) ? "unchanged" : "differs";
        // The body of a conflict response is the variable with its secrets, which must not be printed.
        const write = () => target.call("PUT /v1/var/{id}", request).catch(hideConflict);
        const notes = there.Lock == null ? [] : ["its lock stays in Nomad"];
        return { state, notes, dropped: unknownFields("Variable", there), write };
      },
    })),
};

function hideConflict(error: unknown): never {
  throw error instanceof ApiError && error.status === 409
    ? new ApiError(409, "the variable is locked in Steppe, or was changed during the import")
    : error;
}

export const KINDS: readonly Kind[] = [namespaces, nodePools, policies, roles, variables];

/** Fields that Nomad and Steppe each derive themselves, and that are therefore not compared. */
const BOOKKEEPING = ["CreateIndex", "ModifyIndex", "Hash", "RulesJSON"];

/**
 * Compares the fields that both Nomad's object (`there`) and Steppe's (`here`) have. Fields that are set in Nomad but
 * that Steppe lacks are reported as dropped.
 */
function compared(message: string, there: object, here: object | undefined, write: () => Promise<unknown>): Finding {
  const dropped = unknownFields(message, settingsIn(there), here);
  if (here === undefined) return { state: "new", dropped, write };
  const ours = new Map(Object.entries(here));
  const differing = Object.entries(settingsIn(there))
    .filter(([name]) => ours.has(name))
    .filter(([name, value]) => !isDeepStrictEqual(settingsOf(value), settingsOf(ours.get(name))))
    .map(([name]) => name);
  return differing.length === 0
    ? { state: "unchanged", dropped }
    : { state: "differs", notes: [`in ${differing.join(", ")}`], dropped, write };
}

function settingsIn(object: object): object {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !BOOKKEEPING.includes(name)));
}

/** Strips empty and null values, which Nomad and Steppe serialize differently. */
function settingsOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value === "" ? undefined : (value ?? undefined);
  const entries = Object.entries(value)
    .map(([name, it]) => [name, settingsOf(it)])
    .filter(([, it]) => it !== undefined);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}
