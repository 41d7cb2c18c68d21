// Joined servers call each other with a secret that they derive from the CA's key, and that counts as a management
// token. A removed server still knows it, so it counts only on a call from a server that is on the roster.
//
// It is taken out of every other request as that arrives. Later would be too late: a request that is forwarded or
// relayed reaches the next server as a server's call.

import type { JoinedMachine } from "@steppe/machines";
import type { Call, RegionServices } from "@steppe/model";
import { type AnyMethod, type AnyStream, hasRole, mapRegionServices, type PeerCall } from "@steppe/rpc";
import { type ApiRequest, tokenOf } from "./messages.ts";

/** Replaces the secret, and is denied like any token that does not exist. */
const NO_SUCH_TOKEN = "no-such-token";

export class ServerSecret {
  readonly value: string;

  constructor(machine: JoinedMachine) {
    this.value = machine.sharedSecret("replication");
  }

  /** What a user's token counts as. */
  ofUser(token: string): string {
    return token === this.value ? NO_SUCH_TOKEN : token;
  }

  /** For services that do not enter the API, as a relay's. */
  screenServices(services: RegionServices): RegionServices {
    const screened =
      <Method extends AnyMethod | AnyStream>(service: keyof RegionServices, name: string) =>
      (request: object, call: Call) =>
        Reflect.get(services[service], name)(this.screen(request, call), call) as ReturnType<Method>;
    return mapRegionServices(screened<AnyMethod>, screened<AnyStream>);
  }

  /** The request without the secret, unless a server has sent it. */
  screen<Request extends ApiRequest>(request: Request, { names = [] }: PeerCall): Request {
    if (tokenOf(request) !== this.value || hasRole(names, "server")) return request;
    const unknown = { AuthToken: NO_SUCH_TOKEN };
    if (request.Query) return { ...request, Query: { ...request.Query, ...unknown } };
    if (request.Write) return { ...request, Write: { ...request.Write, ...unknown } };
    return { ...request, ...unknown };
  }
}
