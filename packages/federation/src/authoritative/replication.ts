// Replicates policies, roles, global tokens, auth methods, binding rules, namespaces and node pools from the
// authoritative region.
import { type Call, quote, type RegionServices, SteppeError } from "@steppe/model";
import { AclNames, AclObjects, type AclToken, ChangeAcl, type Command, QueryOptions } from "@steppe/proto";
import type { AclConfig } from "@steppe/server";
import type { StateView } from "@steppe/state";
import { haveSameHash, namespaceAndPoolCommands } from "./namespaces-and-pools.ts";
import { descendsFrom } from "./revisions.ts";

type Kind = NonNullable<Command["Kind"]>;

export interface ReplicationDeps {
  readonly config: AclConfig;
  /** This server's region. */
  readonly region: string;
  readonly view: StateView;
  route(region: string): Pick<RegionServices, "acl">;
}

export interface ReplicationPlan {
  /** The index of the authoritative region's response. */
  readonly index: number;
  readonly commands: readonly Kind[];
  /** The commands would undo writes that the authoritative region lacks, and that may exist only in this region. */
  readonly losesWrites: boolean;
}

/** The most tokens in one command, which must fit into a log entry together with other commands. */
const TOKENS_MAX = 500;

/**
 * Fetches the authoritative region's ACL objects, namespaces and node pools, and diffs them with the local ones. `wait`
 * makes it a blocking query.
 */
export async function planReplication(
  { config, region, view, route }: ReplicationDeps,
  call: Call,
  wait: Partial<Pick<QueryOptions, "MinQueryIndex" | "MaxQueryTime">> = {},
): Promise<ReplicationPlan> {
  const { authoritativeRegion: authoritative, replicationToken } = config;
  const Query = QueryOptions.create({ ...wait, Region: authoritative, AuthToken: replicationToken });
  const shared = await route(authoritative).acl.shared({ Query, GlobalOnly: true }, call);
  const there = shared.Objects ?? AclObjects.create();
  const content = [
    ...aclCommands(view.acl, there),
    ...namespaceAndPoolCommands(view, shared, { own: region, authoritative }),
  ];
  return {
    index: shared.Meta?.Index ?? 0,
    // The revisions, a version vector of the replicated objects, go last: an interrupted replication must not look
    // complete.
    commands: [...content, ...revisionCommands(view.acl, there)],
    losesWrites: content.length > 0 && !descendsFrom(there, view.acl),
  };
}

/**
 * Applies the plan. `write` must throw if a command is rejected. Resolves with the error messages for the namespaces
 * and node pools that could not be deleted because they are still in use.
 */
export async function replicate(
  { commands }: ReplicationPlan,
  write: (kind: Kind) => Promise<unknown>,
): Promise<string[]> {
  const inUse: string[] = [];
  for (const command of commands) {
    await write(command).catch((error: unknown) => {
      if (command.$case === "ChangeAcl" || !(error instanceof SteppeError) || error.code !== "refused") throw error;
      inUse.push(error.message);
    });
  }
  return inUse;
}

/** Describes the changes for an operator, such as `delete policy "readers"`. Tokens are named by accessor ID. */
export function describeCommand(command: Kind): string[] {
  const lines = (what: string, names: readonly string[]) => names.map((name) => `${what} ${quote(name)}`);
  const namesOf = (items: readonly { readonly Name: string }[]) => items.map(({ Name }) => Name);
  const idsOf = (items: readonly { readonly ID: string }[]) => items.map(({ ID }) => ID);
  switch (command.$case) {
    case "UpsertNamespaces":
      return lines("write namespace", namesOf(command.value.Namespaces));
    case "UpsertNodePools":
      return lines("write node pool", namesOf(command.value.NodePools));
    case "DeleteNamespaces":
      return lines("delete namespace", command.value.Names);
    case "DeleteNodePools":
      return lines("delete node pool", command.value.Names);
    case "ChangeAcl": {
      const { Put = AclObjects.create(), Remove = AclNames.create() } = command.value;
      const kinds = [
        ["policy", Remove.Policies, namesOf(Put.Policies)],
        ["role", Remove.Roles, idsOf(Put.Roles)],
        ["token", Remove.Tokens, Put.Tokens.map(({ AccessorID }) => AccessorID)],
        ["auth method", Remove.AuthMethods, namesOf(Put.AuthMethods)],
        ["binding rule", Remove.BindingRules, idsOf(Put.BindingRules)],
      ] as const;
      return kinds.flatMap(([kind, removed, put]) => [
        ...lines(`delete ${kind}`, removed),
        ...lines(`write ${kind}`, put),
      ]);
    }
    default:
      return [];
  }
}

function* aclCommands(here: StateView["acl"], there: AclObjects): Generator<Kind> {
  const global = new Map([...here.tokens].filter(([, it]) => it.Global));
  // Management tokens go in the same command as the deletions, so an interruption cannot leave the region with none.
  const tokens = there.Tokens.filter((it) => !isSameToken(it, global.get(it.AccessorID))).sort(
    (a, b) => Number(b.Type === "management") - Number(a.Type === "management"),
  );
  yield* changeCommands(
    {
      Policies: there.Policies.filter((it) => !haveSameHash(it, here.policies.get(it.Name))),
      Tokens: tokens.slice(0, TOKENS_MAX),
      Roles: there.Roles.filter((it) => !haveSameHash(it, here.roles.get(it.ID))),
      AuthMethods: there.AuthMethods.filter((it) => !haveSameHash(it, here.authMethods.get(it.Name))),
      BindingRules: there.BindingRules.filter((it) => !haveSameHash(it, here.bindingRules.get(it.ID))),
    },
    {
      Policies: gone(here.policies, there.Policies, (it) => it.Name),
      Tokens: gone(global, there.Tokens, (it) => it.AccessorID),
      Roles: gone(here.roles, there.Roles, (it) => it.ID),
      AuthMethods: gone(here.authMethods, there.AuthMethods, (it) => it.Name),
      BindingRules: gone(here.bindingRules, there.BindingRules, (it) => it.ID),
    },
  );
  for (let from = TOKENS_MAX; from < tokens.length; from += TOKENS_MAX) {
    yield* changeCommands({ Tokens: tokens.slice(from, from + TOKENS_MAX) }, {});
  }
}

/** The hash does not cover the secret, and a token may be deleted and created again under its accessor ID. */
function isSameToken(one: AclToken, other: AclToken | undefined): boolean {
  return haveSameHash(one, other) && one.SecretID === other?.SecretID && one.CreateTime === other.CreateTime;
}

function revisionCommands({ revisions }: StateView["acl"], { Revisions }: AclObjects): Kind[] {
  return changeCommands(
    { Revisions: Revisions.filter((it) => it.Number !== revisions.get(it.ID)?.Number) },
    { Revisions: gone(revisions, Revisions, (it) => it.ID) },
  );
}

/** Returns one `ChangeAcl` command, or none if there are no changes. */
function changeCommands(Put: Partial<AclObjects>, Remove: Partial<AclNames>): Kind[] {
  const isEmpty = [...Object.values(Put), ...Object.values(Remove)].every((list) => list.length === 0);
  return isEmpty ? [] : [{ $case: "ChangeAcl", value: ChangeAcl.create({ Put, Remove, Copied: true }) }];
}

function gone<T>(here: ReadonlyMap<string, T>, there: readonly T[], nameOf: (item: T) => string): string[] {
  const names = new Set(there.map(nameOf));
  return [...here.keys()].filter((name) => !names.has(name));
}
