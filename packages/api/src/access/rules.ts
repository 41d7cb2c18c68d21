// Building blocks for the `access` rule of a method declaration.

import { type Access, denied, type Scope } from "@steppe/access";
import { type CallerAccess, SteppeError } from "@steppe/model";
import { namespaceOf } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { ApiRequest } from "../messages.ts";

/**
 * Throws `permission-denied` if a permission is missing, and `not-found` for an object that the caller may not see.
 * Returns "unknown" if the check depends on an object that this replica does not have.
 */
export type AccessRule<Request> = (access: Access, request: Request, view: StateView) => undefined | "unknown";

export const anybody: AccessRule<unknown> = () => undefined;

/** For names and counts that belong to no scope: any permission will do, so that only strangers are kept out. */
export function anyPermission(access: CallerAccess): undefined {
  if (!access.allowsAnything) throw denied("a token with any permission is needed");
}

export const management: AccessRule<unknown> = (access) => {
  if (!access.isManagement) throw denied("a management token is needed");
  return undefined;
};

/**
 * Requires any of the capabilities in the request's namespace. For `*`, a capability in one namespace is enough, and
 * the handler filters out the namespaces where the caller has none.
 */
export function may(...anyOf: string[]): AccessRule<ApiRequest> {
  return (access, { Query, Write }) => requireIn(access, namespaceOf(Query ?? Write), anyOf);
}

export function requireIn(access: Access, namespace: string, anyOf: readonly string[]): undefined {
  if (namespace !== "*") access.require("namespace", namespace, ...anyOf);
  else if (!access.allowsSomewhere("namespace", ...anyOf))
    throw denied(`missing ${anyOf.join(" or ")} in any namespace`);
}

/** Requires a permission on a cluster-wide scope, such as `node` or `operator`. */
export function on(scope: Scope, capability: string): AccessRule<unknown> {
  return (access) => access.require(scope, "", capability);
}

/**
 * Requires any of the capabilities in the namespace of the object that `find` returns. An object in a namespace that
 * the caller cannot read is reported as not found.
 */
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
