// Builds the Consul registrations for an allocation's services. Pure.
import { createHash } from "node:crypto";
import { joinAddress } from "@steppe/model";
import type { ServiceCheck } from "@steppe/proto";
import { type CheckPlan, nodeAddress, type PlacedService, plansOf, servicePlace } from "../checks/check-plan.ts";

/** The body of a registration. */
export interface ConsulService {
  readonly ID: string;
  readonly Name: string;
  readonly Meta: Readonly<Record<string, string>>;
  readonly Checks: readonly ConsulCheck[];
}

interface ConsulCheck {
  readonly CheckID: string;
}

export interface Offer {
  readonly allocId: string;
  readonly group: string;
  readonly isCanary: boolean;
  /** The allocation's address in the group's own network, or empty if there is no such network. */
  readonly address: string;
}

/** The metadata key for the ID of the registering node. A node deregisters only its own services. */
export const NODE_META = "steppe-node";
/** The metadata key for a digest of the whole registration, which shows whether Consul's version is current. */
export const DIGEST_META = "steppe-digest";
/** A script check's TTL in Consul is its interval plus this grace period. */
const SCRIPT_GRACE_MS = 31_000;

export function consulService(placed: PlacedService, offer: Offer): ConsulService {
  const { service, task, node } = placed;
  const name = service.Name;
  const owner = task === "" ? `group-${offer.group}` : task;
  const ID = `_nomad-task-${offer.allocId}-${owner}-${name}-${service.PortLabel}`;
  const useCanary = offer.isCanary && service.CanaryTags.length > 0;
  const meta = offer.isCanary && Object.keys(service.CanaryMeta).length > 0 ? service.CanaryMeta : service.Meta;
  const plans = plansOf(placed);
  const { host: Address, port: Port } = servicePlace(placed, offer.address);
  const tagged = Object.entries(service.TaggedAddresses).map(([tag, text]) => [tag, addressIn(text, Port)]);
  const body = {
    ID,
    Name: name,
    Tags: useCanary ? service.CanaryTags : service.Tags,
    EnableTagOverride: service.EnableTagOverride,
    Address,
    Port,
    ...(tagged.length > 0 && { TaggedAddresses: Object.fromEntries(tagged) }),
    ...(service.Kind !== "" && { Kind: service.Kind }),
    ...(service.Weights && {
      Weights: { Passing: service.Weights.Passing || 1, Warning: service.Weights.Warning || 1 },
    }),
    Checks: service.Checks.map((check, i) =>
      checkOf(check, plans[i] as CheckPlan, ID, offer.address || nodeAddress(node)),
    ),
  };
  const Meta = {
    "external-source": "nomad",
    ...meta,
    [NODE_META]: node.ID,
  };
  const digest = createHash("sha256")
    .update(JSON.stringify([body, Meta]))
    .digest("hex")
    .slice(0, 16);
  return { ...body, Meta: { ...Meta, [DIGEST_META]: digest } };
}

interface ConsulAddress {
  readonly Address: string;
  readonly Port: number;
}

/** Parses `host`, `host:port` or `[host]:port`. */
function addressIn(text: string, otherwise: number): ConsulAddress {
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(text) ?? [];
  return { Address: bracketed ?? plain ?? text, Port: port === undefined ? otherwise : Number(port) };
}

/** The check's ID in Consul. */
export function checkId(serviceId: string, plan: CheckPlan): string {
  return createHash("sha256").update(`${serviceId} ${plan.key}`).digest("hex").slice(0, 40);
}

function checkOf(check: ServiceCheck, plan: CheckPlan, serviceId: string, inside: string): ConsulCheck {
  const all = {
    CheckID: checkId(serviceId, plan),
    Name: plan.check,
    Notes: check.Notes,
    Status: check.InitialStatus || "critical",
    SuccessBeforePassing: check.SuccessBeforePassing,
    FailuresBeforeCritical: check.FailuresBeforeCritical,
    FailuresBeforeWarning: check.FailuresBeforeWarning,
    ...questionOf(plan, check, inside),
  };
  // Consul refuses a field that its version does not know, even an empty one.
  return { ...Object.fromEntries(Object.entries(all).filter(([, value]) => value)), CheckID: all.CheckID };
}

/** Consul runs network checks itself. A script check becomes a TTL check, whose results the node agent reports. */
function questionOf(
  { question, intervalMs, timeoutMs }: CheckPlan,
  { TLSServerName }: ServiceCheck,
  inside: string,
): object {
  if (question.kind === "script") return { TTL: `${intervalMs + SCRIPT_GRACE_MS}ms` };
  const times = { Interval: `${intervalMs}ms`, Timeout: `${timeoutMs}ms` };
  const host = question.host || inside;
  const at = joinAddress(host, question.port);
  switch (question.kind) {
    case "tcp":
      return { ...times, TCP: at };
    case "grpc": {
      const tls = { GRPCUseTLS: question.tls, TLSSkipVerify: !question.verify, TLSServerName };
      return { ...times, ...tls, GRPC: question.service === "" ? at : `${at}/${question.service}` };
    }
    case "http": {
      const { tls, path, method: Method, headers: Header, body: Body, verify } = question;
      const HTTP = `${tls ? "https" : "http"}://${at}${path.startsWith("/") ? "" : "/"}${path}`;
      return { ...times, HTTP, Method, Header, Body, TLSSkipVerify: !verify, TLSServerName };
    }
  }
}
