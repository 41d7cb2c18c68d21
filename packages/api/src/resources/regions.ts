// Operator methods for failover: show the status of regions, drain a region, or declare it failed.

import { isUnreachable, isVote, regionReportOf, regionStatusOf, singletonKeys } from "@steppe/federation";
import { type Call, quote, SteppeError, toJson } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import {
  type DrainRegionRequest,
  type IndexResponse,
  type RegionReport,
  RegionReportRequest,
  StatusRequest,
  UpdateRegion,
} from "@steppe/proto";
import { on } from "../access/rules.ts";
import type { WriteCall } from "../calls.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { fields, returning, rows } from "../http/replies.ts";
import { resolveRegion, writeOptions } from "../http/target.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";

/** The timeout for querying another region, and so the longest that a newly unreachable region delays a response. */
const REPORT_TIMEOUT_MS = 2_000;
const missingId = "missing region name";

export const regionOperations = {
  regions: {
    kind: "read",
    summary: "List the known regions with their failover status",
    access: on("operator", "read"),
    merged: false,
    fromReplica: false,
    http: [
      {
        route: "GET /v1/operator/regions/status",
        isSteppeOnly: true,
        name: "regions.statuses",
        reply: rows("Regions", "RegionStatus"),
      },
      {
        route: "GET /v1/operator/region/{id}",
        isSteppeOnly: true,
        name: "regions.status",
        summary: "Read a region's failover status, with its jobs",
        id: "Name",
        missingId,
        reply: returning("RegionStatus", ({ Regions }) => toJson("RegionStatus", Regions[0] ?? {})),
      },
    ],
    async handle({ Name }, call, here) {
      const { Meta } = await call.readTables(["failover"], () => ({}));
      const known = here.regions.known();
      const asked = Name === "" ? known : [knownRegion(Name, here)];
      const answers = await Promise.all(known.map(async (name) => [name, await reportOf(name, call, here)] as const));
      const reports = new Map(answers.flatMap(([name, report]) => (report ? [[name, report]] : [])));
      const Regions = asked.map((name) => {
        const status = regionStatusOf(name, reports, {
          known,
          record: here.view.regions.get(name),
          isReachable: here.isReachable(name),
        });
        const Jobs = Name === "" ? [] : status.Jobs.filter((it) => call.allows("namespace", it.Namespace, "read-job"));
        return { ...status, Jobs };
      });
      return { Regions, Meta };
    },
  },

  drainRegion: {
    kind: "write",
    summary: "Drain a region: move its failover jobs to other regions",
    access: on("operator", "write"),
    queueable: false,
    authoritative: false,
    http: [
      {
        route: "PUT|POST /v1/operator/region/{id}/drain",
        isSteppeOnly: true,
        name: "regions.drain",
        missingId,
        request: drain(true),
        reply: fields("Index"),
      },
      {
        route: "PUT|POST /v1/operator/region/{id}/undrain",
        isSteppeOnly: true,
        name: "regions.undrain",
        summary: "End a region's drain",
        missingId,
        request: drain(false),
        reply: fields("Index"),
      },
    ],
    handle: ({ Draining }, call, { config }) => record(call, { Region: config.region, Draining }),
  },

  failRegion: {
    kind: "write",
    summary: "Declare an unreachable region failed, until it is reachable again",
    access: on("operator", "write"),
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/operator/region/{id}/fail",
      isSteppeOnly: true,
      name: "regions.fail",
      id: "Name",
      missingId,
      reply: fields("Index"),
    },
    async handle({ Name }, call, here) {
      const probe = StatusRequest.create({ Region: knownRegion(Name, here) });
      const brief = { signal: call.signal, timeoutMs: REPORT_TIMEOUT_MS };
      const isGone =
        isVote(here.view.regions.get(Name)) ||
        (await here.allRegions.services.status.leader(probe, brief).then(() => false, isUnreachable));
      if (!isGone) throw new SteppeError("invalid", `region ${quote(Name)} still answers; drain it to move its jobs`);
      return await record(call, { Region: Name, Unreachable: true, Failed: true });
    },
  },
} satisfies Partial<Methods<"operator">>;

/** A region records its own drain, so the request goes to the region in the path, whatever `?region=` says. */
function drain(Draining: boolean): (http: HttpRequest) => DrainRegionRequest {
  return (http) => {
    // The router treats `*`, and `global` if no region has that name, as aliases, and would drain the wrong region.
    const isAlias =
      http.id === "*" ||
      (http.id === "global" && http.deps.region !== "global" && resolveRegion(http.deps, http.id) === "");
    if (isAlias) throw notFound(http.id);
    return { Write: { ...writeOptions(http), Region: http.id }, Draining };
  };
}

function record(call: WriteCall, update: Partial<UpdateRegion>): Promise<IndexResponse> {
  return call.write("UpdateRegion", UpdateRegion.create(update));
}

function knownRegion(name: string, { regions }: Region): string {
  if (!regions.knows(name)) throw notFound(name, regions.known());
  return name;
}

function notFound(name: string, known: readonly string[] = []): SteppeError {
  return new SteppeError("not-found", `region ${quote(name)} not found${didYouMean(name, known)}`);
}

/**
 * Fetches region `name`'s report of its failover state. Undefined if it returns none; the local region's record of
 * `name` then gives the reason.
 */
async function reportOf(name: string, { signal }: Call, here: Region): Promise<RegionReport | undefined> {
  const { config, view, clock } = here;
  const request = RegionReportRequest.create({
    Singletons: [...new Set([...singletonKeys(view), ...view.votes.keys()])],
  });
  if (name === config.region)
    return regionReportOf(name, view, { now: clock.wallNs(), nodes: here.nodes }, request, here.singletons);
  if (view.regions.get(name)?.Unreachable) return undefined;
  const { federation } = here.forward(name, config.acl.replicationToken);
  return await federation.report(request, { signal, timeoutMs: REPORT_TIMEOUT_MS }).catch(() => undefined);
}
