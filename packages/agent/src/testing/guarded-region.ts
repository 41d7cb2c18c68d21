import { type HttpAnswer, type HttpRegion, openHttpRegion } from "./http-region.ts";

export interface GuardedRegion {
  readonly region: HttpRegion;
  /** Secret of the first management token. */
  readonly management: string;
  as(token: string, ...request: Parameters<HttpRegion["call"]>): Promise<HttpAnswer>;
  /** A write by the management token; rejects unless it is done. */
  put(url: string, body: object): Promise<HttpAnswer>;
  /** Secret of a new local token whose one policy has this name and these rules. */
  tokenFor(name: string, rules: string): Promise<string>;
}

/** A region in this process with access control on, bootstrapped. */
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
