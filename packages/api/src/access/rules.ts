// What the `access` of a method's declaration is made of.

import { type Access, denied, type Scope } from "@steppe/access";
import { SteppeError } from "@steppe/model";
import { namespaceOf } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { ApiRequest } from "../messages.ts";

/**
 * Throws `permission-denied` where something is missing, and `not-found` for a thing that the caller may not know of.
 * "unknown": the thing that decides is not there, as far as this replica knows.
 */
export type AccessRule<Request> = (access: Access, request: Request, view: StateView) => undefined | "unknown";

export const anybody: AccessRule<unknown> = () => undefined;

export const management: AccessRule<unknown> = (access) => {
  if (!access.isManagement) throw denied("a management token is needed");
  return undefined;
};

/** Any of the capabilities in the request's namespace; for all namespaces, in some: the service then shows those only. */
export function may(...anyOf: string[]): AccessRule<ApiRequest> {
  return (access, { Query, Write }) => requireIn(access, namespaceOf(Query ?? Write), anyOf);
}

export function requireIn(access: Access, namespace: string, anyOf: readonly string[]): undefined {
  if (namespace !== "*") access.require("namespace", namespace, ...anyOf);
  else if (!access.allowsSomewhere("namespace", ...anyOf))
    throw denied(`missing ${anyOf.join(" or ")} in any namespace`);
}

/** A right on what there is one of. */
export function on(scope: Scope, capability: string): AccessRule<unknown> {
  return (access) => access.require(scope, "", capability);
}

/** Any of the capabilities in the namespace of a thing. One in a namespace that the caller cannot read is as if it were not there. */
export function ofThing<Request>(
  what: string,
  find: (view: StateView, request: Request) => { readonly Namespace: string } | undefined,
): (...anyOf: string[]) => AccessRule<Request> {
  return (...anyOf) =>
    (access, request, view) => {
      const namespace = find(view, request)?.Namespace;
      if (namespace === undefined) {
        requireIn(access, "*", anyOf);
        return "unknown";
      }
      if (!access.allows("namespace", namespace, "read-job", ...anyOf))
        throw new SteppeError("not-found", `${what} not found`);
      return access.require("namespace", namespace, ...anyOf);
    };
}

export const ofAllocation = ofThing("alloc", (view, { AllocID }: { readonly AllocID: string }) =>
  view.allocations.get(AllocID),
);

export function allOf<Request>(...rules: readonly AccessRule<Request>[]): AccessRule<Request> {
  return (access, request, view) => rules.map((rule) => rule(access, request, view)).find(Boolean);
}
