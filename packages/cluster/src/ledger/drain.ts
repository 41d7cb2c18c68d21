import { ApiError } from "@steppe/api-client";
import { until } from "../until.ts";
import { directApi, RECOVERY_MS, viableServers } from "./direct.ts";
import type { RegionView } from "./views.ts";

/** Starts or ends a region drain, bypassing the API proxy. Resolves once it is recorded, before any instance moves. */
export async function setDraining(region: RegionView, isDraining: boolean): Promise<void> {
  const verb = isDraining ? "drain" : "undrain";
  const failure = (reason: string): Error => new Error(`cannot ${verb} ${region.name}: ${reason}`);
  const [server] = viableServers(region);
  if (server === undefined) throw failure("none of its servers can accept writes");
  const attempt = async (): Promise<true | ApiError> => {
    try {
      await directApi(region, server).call(`PUT /v1/operator/region/{id}/${verb}`, { id: region.name });
      return true;
    } catch (error) {
      if (error instanceof ApiError && error.status < 500) return error;
      throw error;
    }
  };
  // A region that was just restarted or healed takes a moment to accept writes.
  const outcome = await until(verb, attempt, { timeoutMs: RECOVERY_MS }).catch(({ cause }): Error => cause);
  if (outcome !== true) throw failure(outcome.message);
}
