import type { Access } from "@steppe/access";
import type { Copies } from "@steppe/federation";
import { type Call, MILLISECOND, SteppeError } from "@steppe/model";
import type { QueryOptions } from "@steppe/proto";
import {
  type AnyMethod,
  type AnyStream,
  mapRegionServices,
  REGION_DEFINITIONS,
  type RegionServices,
  type Router,
} from "@steppe/regions";
import { methodOf } from "../access/guard.ts";

export interface CopyReaders {
  readonly region: string;
  readonly copies: Copies;
  knows(region: string): boolean;
  /** By this region's own rules; undefined where access control is off. Rejects for a token that is unknown here. */
  accessOf(token: string): Promise<Access | undefined>;
}

/** What says that nobody of a region answered. */
const UNREACHED: ReadonlySet<string> = new Set(["no-path-to-region", "no-leader", "timeout"]);

/**
 * Stale reads of another region that cannot be reached are answered from the copy that is kept here, and those that say
 * how old an answer may be, from one that is as young, without asking the region.
 */
export function withCopies(router: Router, readers: CopyReaders): Router {
  const known = new Map<string, RegionServices>();
  return {
    route(region, forwarded = false) {
      const services = router.route(region, forwarded);
      if (forwarded || region === "" || region === readers.region) return services;
      // Users may name any region, and the copy of one that was removed is not served.
      if (!readers.knows(region)) return services;
      const made = known.get(region) ?? copied(router, region, readers);
      known.set(region, made);
      return made;
    },
  };
}

function copied(router: Router, region: string, { copies, accessOf }: CopyReaders): RegionServices {
  const own = <Method>(service: keyof RegionServices, method: string) =>
    methodOf<Method>(router.route(region), service, method);
  return mapRegionServices(
    (service, method) => {
      const definition = Object.entries(REGION_DEFINITIONS[service].methods).find(([name]) => name === method)?.[1];
      const read = async (request: object, query: QueryOptions, call: Call): Promise<object | undefined> => {
        const access = await accessOf(query.AuthToken);
        access?.requireGlobal();
        const rights = access && { isManagement: access.isManagement, rules: access.rules };
        const ageMaxMs = query.MaxStale > 0 ? query.MaxStale / MILLISECOND : Number.POSITIVE_INFINITY;
        const bytes = await copies.read({ region, service, method, request, rights, ageMaxMs }, call);
        return bytes && definition?.responseType.decode(bytes);
      };
      return async (request, call) => {
        const query = (request as { Query?: QueryOptions }).Query;
        if (query?.AllowStale !== true) return await own<AnyMethod>(service, method)(request, call);
        // A token that is unknown here may be one of that region's own.
        const young = query.MaxStale > 0 ? await read(request, query, call).catch(undefinedIfDenied) : undefined;
        if (young !== undefined) return young;
        try {
          return await own<AnyMethod>(service, method)(request, call);
        } catch (error) {
          if (!(error instanceof SteppeError) || !UNREACHED.has(error.code)) throw error;
          const found = await read(request, query, call);
          if (found === undefined) throw error;
          return found;
        }
      };
    },
    (service, method) => (request, call) => own<AnyStream>(service, method)(request, call),
  );
}

function undefinedIfDenied(error: unknown): undefined {
  if (!(error instanceof SteppeError && error.code === "permission-denied")) throw error;
}
