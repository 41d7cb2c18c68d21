import { knownRegions, SteppeError } from "@steppe/model";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, needing, type Resource } from "../resource.ts";

/** The regions that `region=*` asks, whether or not they can be reached. */
export const knownRegionResources: readonly Resource[] = [
  fixed("/v1/operator/regions", { GET: list }),
  {
    path: "/v1/operator/region/",
    suffixes: [{ suffix: "", methods: { DELETE: needing("operator", ["write"], remove) } }],
  },
];

/** Needs no token, like `/v1/regions`. */
async function list(exchange: HttpExchange): Promise<void> {
  const { needs } = exchange;
  await needs.learnMembers(exchange);
  const reachable = needs.regions();
  const regions = knownRegions(needs.members()).map((Name) => ({ Name, Reachable: reachable.includes(Name) }));
  return exchange.json(JSON.stringify(regions));
}

function remove(exchange: HttpExchange, name: string): void | Promise<void> {
  const { needs } = exchange;
  const removeRegion = needs.controls.server()?.removeRegion;
  if (removeRegion === undefined) throw new SteppeError("unserved", "only a running server can remove a region");
  if (!knownRegions(needs.members()).includes(name)) throw new SteppeError("not-found", `region "${name}" not found`);
  if (needs.regions().includes(name)) {
    throw new SteppeError("invalid", `region "${name}" has a live server; stop its servers before removing it`);
  }
  removeRegion(name);
  return exchange.empty();
}
