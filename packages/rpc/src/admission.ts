// Authorizes gRPC calls by the caller's certificate and address. Pure.
import { isLoopback, SteppeError } from "@steppe/model";
import { type CertificateName, describeNames, hasRole } from "./certificate-names.ts";
import type { PeerCall, RegionServices } from "./region-services.ts";

/** A server's gRPC services, grouped by who may call them. */
export type ServiceGroup = "region" | "membership" | "nodeAgents";

export const NOT_ON_ROSTER = "has not joined this installation, or was removed from it";

interface Rule {
  allows(names: readonly CertificateName[], region: string): boolean;
  wanted(region: string): string;
}

const RULES: Readonly<Record<ServiceGroup, Rule>> = {
  // Servers of any region forward API requests here, and so do this region's node agents.
  region: {
    allows: (names, region) => hasRole(names, "server") || hasRole(names, "client", region),
    wanted: (region) => `a certificate for server.REGION.steppe or client.${region}.steppe`,
  },
  membership: {
    allows: (names) => hasRole(names, "server"),
    wanted: () => "a certificate for server.REGION.steppe",
  },
  nodeAgents: {
    allows: (names, region) => hasRole(names, "client", region) || hasRole(names, "server", region),
    wanted: (region) => `a certificate for client.${region}.steppe`,
  },
};

/** The error for a caller that may not call this service group on a server of `region`; undefined if it may. */
export function refusal(
  group: ServiceGroup,
  names: readonly CertificateName[],
  region: string,
): SteppeError | undefined {
  const rule = RULES[group];
  if (rule.allows(names, region)) return undefined;
  return new SteppeError(
    "permission-denied",
    `this call needs ${rule.wanted(region)}; the caller's certificate has ${describeNames(names)}`,
  );
}

/**
 * For a port without TLS. An ACL bootstrap takes no token, so one from another machine must prove the secret. The mark
 * is in the request, because this server may forward or relay it.
 */
export function markingStrangers(services: RegionServices): RegionServices {
  const bootstrap: RegionServices["acl"]["bootstrap"] = (request, call: PeerCall) => {
    const isNear = isLoopback(call.peer?.replace(/:\d+$/, ""));
    return services.acl.bootstrap(isNear ? request : { ...request, NeedsSecret: true }, call);
  };
  return { ...services, acl: { ...services.acl, bootstrap } };
}

/** The error if a dialled server's certificate has the wrong role or region; undefined if the certificate is right. */
export function serverRefusal(names: readonly CertificateName[], region: string | undefined): Error | undefined {
  if (hasRole(names, "server", region)) return undefined;
  const wanted = `server.${region ?? "REGION"}.steppe`;
  return new Error(`the server's certificate has ${describeNames(names)}, not ${wanted}`);
}
