// Knows each agent's region, and so whether it is Steppe's. An agent that has died cannot say what it was, so each is
// identified before the first request that depends on it.
import { ApiError } from "./errors.ts";
import { KEY_HEADER } from "./headers.ts";
import { answeringRegion } from "./http.ts";
import type { Setback } from "./setback.ts";
import type { Agent, HttpRequest, HttpResponse } from "./transport.ts";

type Attempt = (agent: Agent, request: HttpRequest) => Promise<HttpResponse | Setback>;

export class AgentRegions {
  readonly #attempt: Attempt;
  readonly #isAlone: boolean;
  readonly #regions = new Map<Agent, string>();
  /** That of the first agent that answered. */
  #home = "";

  constructor(agents: readonly Agent[], attempt: Attempt) {
    this.#attempt = attempt;
    this.#isAlone = agents.length === 1;
  }

  /** Resolves with the agent's region. It is empty if the agent does not say, and so is not known to be Steppe's. */
  async identify(
    agent: Agent,
    { effect, headers: given = {}, timeoutMs, signal }: HttpRequest,
    isCareful: boolean,
  ): Promise<string | Setback> {
    const known = this.#regions.get(agent);
    if (known !== undefined || (this.#isAlone && !(effect === "deduplicated" && isCareful))) return known ?? "";
    const { [KEY_HEADER]: _, ...headers } = given;
    const probe = { method: "GET", url: "/v1/status/leader?stale", body: undefined, headers, timeoutMs, signal };
    const result = await this.#attempt(agent, probe);
    const response = "status" in result ? result : result.response;
    const region = response ? answeringRegion(response) : "";
    // An agent without a leader can still pass a request on to another region.
    if (!("status" in result) && region === "") return { ...result, mayHaveApplied: false };
    if (response?.status === 200) this.#regions.set(agent, region);
    this.#home ||= region;
    return region;
  }

  /** After a failed connection, another agent may have the address. */
  forget(agent: Agent): void {
    this.#regions.delete(agent);
  }

  /** Why an agent of this region must not get the request. `mayHaveApplied` is about its earlier attempts. */
  refusal({ address }: Agent, region: string, { url }: HttpRequest, mayHaveApplied: boolean): Setback | undefined {
    const refused = (why: string): Setback => ({ error: new ApiError(0, `${address}: ${why}`), mayHaveApplied: false });
    if (region === "") return mayHaveApplied ? refused("the agent would not recognize a repeated write") : undefined;
    if (region === this.#home || /[?&]region=/.test(url)) return undefined;
    return refused(`the agent is in region "${region}", not "${this.#home}"; name a region to use it`);
  }
}
