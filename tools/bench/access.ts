// What the check of a token costs a read: the same call in one process, with access control on and off.

import { type HttpRegion, openGuardedRegion, openHttpRegion } from "@steppe/agent/internal";
import { JobGetRequest } from "@steppe/proto";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

const CALLS = 500_000;

export const access: Scenario = {
  name: "access",
  summary: "a read by a token with ten policies, against the same without access control",
  async run() {
    const [open, { region, put }] = [await openHttpRegion(), await openGuardedRegion()];
    // The namespace that is read matches the pattern that is tried last.
    const Policies = Array.from({ length: 10 }, (_, n) => `team-${n}`);
    for (const [n, Name] of Policies.entries()) {
      await put(`/v1/acl/policy/${Name}`, { Name, Rules: `namespace "${n === 0 ? "d" : Name}*" { policy = "read" }` });
    }
    const { SecretID } = (await put("/v1/acl/token", { Type: "client", Policies })).json;
    const { on, off, added } = await rounds(ROUNDS, async () => {
      const [on, off] = [await microsecondsEach(region, SecretID), await microsecondsEach(open, "")];
      return { on, off, added: on - off };
    });
    await Promise.all([open.close(), region.close()]);
    return [{ title: "A read, µs", columns: ["checked", "not checked", "added"], rows: [[on, off, added]] }];
  },
};

async function microsecondsEach({ services }: HttpRegion, AuthToken: string): Promise<number> {
  const request = JobGetRequest.create({ Query: { AuthToken, AllowStale: true }, JobID: "web" });
  const call = { signal: new AbortController().signal, timeoutMs: 5_000 };
  const begun = performance.now();
  for (let n = 0; n < CALLS; n++) await services.jobs.get(request, call);
  return ((performance.now() - begun) * 1000) / CALLS;
}
