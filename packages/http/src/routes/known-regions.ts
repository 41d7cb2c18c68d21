import { type ObjectShape, STRINGS } from "@steppe/api";
import { knownRegions, SteppeError } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { EMPTY, json } from "../route.ts";
import { type AgentRoute, requires, requiresAnyPermission } from "./access.ts";

const KNOWN_REGION: ObjectShape = {
  name: "KnownRegion",
  fields: { Name: ["string", "Name of the region."], Reachable: ["bool", "Whether it has a live server."] },
};

export const regionRoutes: readonly AgentRoute[] = [
  {
    route: "GET /v1/regions",
    name: "regions.list",
    summary: "List the regions that have a live server",
    returns: { json: STRINGS },
    access: "public",
    async handle(request) {
      await request.deps.learnMembers(request);
      return json(request.deps.regions().toSorted());
    },
  },
  // Lists the regions that a `region=*` request fans out to.
  {
    route: "GET /v1/operator/regions",
    isSteppeOnly: true,
    name: "regions.known",
    summary: "List all known regions and whether each is reachable",
    returns: { json: { list: KNOWN_REGION } },
    access: requiresAnyPermission,
    async handle(request) {
      const { deps } = request;
      await deps.learnMembers(request);
      const reachable = deps.regions();
      const regions = knownRegions(deps.members()).map((Name) => ({ Name, Reachable: reachable.includes(Name) }));
      return json(regions);
    },
  },
  {
    route: "DELETE /v1/operator/region/{id}",
    isSteppeOnly: true,
    name: "regions.remove",
    summary: "Remove a region that has no live server",
    returns: {},
    access: requires("operator", "write"),
    handle({ deps, id: name }) {
      const removeRegion = deps.controls.server()?.removeRegion;
      if (removeRegion === undefined) throw new SteppeError("unserved", "only a running server can remove a region");
      const known = knownRegions(deps.members());
      if (!known.includes(name))
        throw new SteppeError("not-found", `region "${name}" not found${didYouMean(name, known)}`);
      if (deps.regions().includes(name)) {
        throw new SteppeError("invalid", `region "${name}" has a live server; stop its servers before removing it`);
      }
      removeRegion(name);
      return EMPTY;
    },
  },
];
