import { type HttpAnswer, type HttpRegion, openHttpRegion } from "./http-region.ts";

export interface GuardedRegion {
  readonly region: HttpRegion;
  /** Secret of the first management token. */
  readonly management: string;
  as(token: string, ...request: Parameters<HttpRegion["call"]>): Promise<HttpAnswer>;
  /** Sends a PUT with the management token. Rejects unless the status is 200. */
  put(url: string, body: object): Promise<HttpAnswer>;
  /** Creates a policy and a local token that has only that policy. Resolves with the token's secret. */
  tokenFor(name: string, rules: string): Promise<string>;
}

/** Opens an in-process region with ACLs enabled and bootstrapped. */
export async function openGuardedRegion(): Promise<GuardedRegion> {
  const region = await openHttpRegion({ acl: true });
  const management: string = (await region.call("PUT", "/v1/acl/bootstrap")).json.SecretID;
  const as: GuardedRegion["as"] = (token, method, url, body, headers) =>
    region.call(method, url, body, { ...headers, "X-Nomad-Token": token });
  const put: GuardedRegion["put"] = async (url, body) => {
    const answer = await as(management, "PUT", url, body);
    if (answer.status !== 200) throw new Error(`PUT ${url}: ${answer.status} ${answer.text}`);
    return answer;
  };
  const tokenFor: GuardedRegion["tokenFor"] = async (Name, Rules) => {
    await put(`/v1/acl/policy/${Name}`, { Name, Rules });
    return (await put("/v1/acl/token", { Type: "client", Policies: [Name] })).json.SecretID;
  };
  return { region, management, as, put, tokenFor };
}
