// What the leader does for access control: takes away tokens that have expired, and keeps what all regions share.
import type { Propose } from "@steppe/control";
import { type Clock, type Logger, MINUTE, pause, type RegionServices } from "@steppe/model";
import { AclNames, AclObjects, type ChangeAcl, QueryOptions } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { AclConfig } from "../config/index.ts";
import { haveSameHash, placeCommands } from "./shared-places.ts";

export interface AclDutyNeeds {
  readonly config: AclConfig;
  /** Own region. */
  readonly region: string;
  readonly view: StateView;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly propose: Propose;
  route(region: string): Pick<RegionServices, "acl">;
}

const COLLECT_EVERY_MS = 300_000;
const COLLECT_MAX = 4_096;
/** How long a question for what changed waits; asked again at once. */
const WATCH = 5 * MINUTE;
const CALL_TIMEOUT_MS = 5_000;
const RETRY_MS = 1_000;
/** In one command: it has to fit beside others in an entry of the log. */
const TOKENS_MAX = 500;

export async function runAclDuties(needs: AclDutyNeeds, signal: AbortSignal): Promise<void> {
  const { config, region } = needs;
  // Also before access control is turned on here: its first server must not start without any rule.
  const isCopied = config.authoritativeRegion !== region && (config.enabled || config.replicationToken !== "");
  await Promise.all([config.enabled && collectExpired(needs, signal), isCopied && copyShared(needs, signal)]);
}

async function collectExpired(needs: AclDutyNeeds, signal: AbortSignal): Promise<void> {
  const { config, region, view, clock, propose, logger } = needs;
  while (await pause(clock, COLLECT_EVERY_MS, signal)) {
    const now = clock.wallNs();
    const isOwn = (isGlobal: boolean) => !isGlobal || config.authoritativeRegion === region;
    const Tokens = [...view.acl.tokens.values()]
      .filter((it) => (it.ExpirationTime ?? Number.POSITIVE_INFINITY) < now && isOwn(it.Global))
      .filter((it) => it.CreateTime < now - config.tokenGcMs * 1e6)
      .slice(0, COLLECT_MAX)
      .map((it) => it.AccessorID);
    if (Tokens.length === 0) continue;
    const value = {
      Put: undefined,
      Remove: AclNames.create({ Tokens }),
      Bootstrap: false,
      ResetIndex: 0,
      Copied: true,
    };
    await propose({ $case: "ChangeAcl", value }, { signal }).catch((error: unknown) => {
      if (!signal.aborted) logger.warn({ err: error }, "expired tokens are still there; trying again later");
    });
  }
}

/**
 * Follows the region where policies, roles, global tokens, namespaces and node pools are written. Where that one
 * cannot be reached, this region goes on with what it has.
 */
async function copyShared(needs: AclDutyNeeds, signal: AbortSignal): Promise<void> {
  const { config, view, clock, propose, route, logger } = needs;
  let index = 0;
  let isTold = false;
  while (!signal.aborted) {
    try {
      const Query = QueryOptions.create({
        Region: config.authoritativeRegion,
        MinQueryIndex: index,
        MaxQueryTime: WATCH,
        AuthToken: config.replicationToken,
      });
      const call = { signal, timeoutMs: CALL_TIMEOUT_MS };
      const shared = await route(config.authoritativeRegion).acl.shared({ Query, GlobalOnly: true }, call);
      for (const change of changesTo(view.acl, shared.Objects ?? AclObjects.create())) {
        const value = { ...change, Bootstrap: false, ResetIndex: 0, Copied: true };
        const { Refusal } = await propose({ $case: "ChangeAcl", value }, { signal });
        if (Refusal !== undefined) throw new Error(Refusal.Message);
      }
      const regions = { own: needs.region, authoritative: config.authoritativeRegion };
      for (const command of placeCommands(view, shared, regions)) {
        const { Refusal } = await propose(command, { signal });
        if (Refusal !== undefined) logger.info({ reason: Refusal.Message }, "what was deleted stays here while in use");
      }
      index = shared.Meta?.Index ?? 0;
      isTold = false;
    } catch (error) {
      if (signal.aborted) return;
      const region = config.authoritativeRegion;
      logger[isTold ? "debug" : "warn"]({ err: error, region }, "access rules could not be copied; trying again");
      isTold = true;
      await pause(clock, RETRY_MS, signal);
    }
  }
}

type Change = Pick<ChangeAcl, "Put" | "Remove">;

/** What makes the copies here what they are there. */
function* changesTo(here: StateView["acl"], there: AclObjects): Generator<Change> {
  const global = new Map([...here.tokens].filter(([, it]) => it.Global));
  const Remove = AclNames.create({
    Policies: gone(here.policies, there.Policies, (it) => it.Name),
    Tokens: gone(global, there.Tokens, (it) => it.AccessorID),
    Roles: gone(here.roles, there.Roles, (it) => it.ID),
    AuthMethods: gone(here.authMethods, there.AuthMethods, (it) => it.Name),
    BindingRules: gone(here.bindingRules, there.BindingRules, (it) => it.ID),
  });
  const Put = AclObjects.create({
    Policies: there.Policies.filter((it) => !haveSameHash(it, here.policies.get(it.Name))),
    Roles: there.Roles.filter((it) => !haveSameHash(it, here.roles.get(it.ID))),
    AuthMethods: there.AuthMethods.filter((it) => !haveSameHash(it, here.authMethods.get(it.Name))),
    BindingRules: there.BindingRules.filter((it) => !haveSameHash(it, here.bindingRules.get(it.ID))),
  });
  if ([...Object.values(Remove), ...Object.values(Put)].some((list) => list.length > 0)) yield { Remove, Put };
  const tokens = there.Tokens.filter((it) => !haveSameHash(it, global.get(it.AccessorID)));
  for (let from = 0; from < tokens.length; from += TOKENS_MAX) {
    yield { Remove: undefined, Put: AclObjects.create({ Tokens: tokens.slice(from, from + TOKENS_MAX) }) };
  }
}

function gone<T>(here: ReadonlyMap<string, T>, there: readonly T[], nameOf: (item: T) => string): string[] {
  const names = new Set(there.map(nameOf));
  return [...here.keys()].filter((name) => !names.has(name));
}
