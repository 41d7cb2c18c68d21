// The services of region "*": lists, search and events of all regions in one answer.

import { askRegions, createEventsOfAll, metaOf, type RegionsAsked } from "@steppe/federation";
import { type Service, SteppeError } from "@steppe/model";
import { type EvaluationsDefinition, QueryOptions } from "@steppe/proto";
import { type AnyMethod, mapRegionServices, type RegionServices, type Router } from "@steppe/regions";
import { methodOf } from "../access/guard.ts";
import { listOf, mergeLists, partOf } from "./lists.ts";
import { createSearchOfAll } from "./search.ts";

export const ALL_REGIONS = "*";

/** Also knows the region "*". A request that another server sent on names a region of its own. */
export function withAllRegions(router: Router, regions: Omit<RegionsAsked, "route">): Router {
  const all = servicesOfAll({ ...regions, route: (region) => router.route(region) });
  return {
    route: (region, forwarded = false) =>
      region === ALL_REGIONS && !forwarded ? all : router.route(region, forwarded),
  };
}

function servicesOfAll(regions: RegionsAsked): RegionServices {
  const lists = mapRegionServices(
    (service, method) => {
      const list = listOf(service, method);
      if (list === undefined) return () => Promise.reject(notForAll());
      return async (request, call) => {
        const query = (request as { Query?: QueryOptions }).Query ?? QueryOptions.create();
        const found = await askRegions(regions, partOf(list, query), call, (region, Query, held) => {
          const asked = methodOf<AnyMethod>(regions.route(region), service, method);
          return asked({ ...request, Query }, held) as Promise<Record<string, unknown> & { Meta: undefined }>;
        });
        const { rows, regions: ofRows, next } = mergeLists(list, query, found.answers);
        return { [list.rows]: rows, Meta: metaOf(found, ofRows, next) };
      };
    },
    () => () => {
      throw notForAll();
    },
  );
  return {
    ...lists,
    evaluations: { ...lists.evaluations, count: countOfAll(regions) },
    search: createSearchOfAll(regions),
    events: createEventsOfAll(regions),
  };
}

function countOfAll(regions: RegionsAsked): Service<EvaluationsDefinition>["count"] {
  return async (request, call) => {
    const query = request.Query ?? QueryOptions.create();
    const found = await askRegions(regions, query, call, (region, Query, held) =>
      regions.route(region).evaluations.count({ ...request, Query }, held),
    );
    return { Count: found.answers.reduce((sum, { answer }) => sum + answer.Count, 0), Meta: metaOf(found) };
  };
}

function notForAll(): SteppeError {
  return new SteppeError("invalid", 'region "*" is for lists, search and events; name one region for all else');
}
