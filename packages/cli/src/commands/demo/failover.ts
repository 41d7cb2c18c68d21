// Regional failover, narrated as it happens: a service in three regions loses one of them, and gets it back.
import type { ApiClient } from "@steppe/api-client";
import { Cluster, until } from "@steppe/cluster";
import { apiAt } from "@steppe/cluster/api";
import { counted } from "@steppe/model/text";
import { Customer } from "./customer.ts";
import { shopJob } from "./shop-job.ts";

const REGIONS: readonly string[] = ["us", "eu", "ap"];
const DELAY = "3s";
const TIMEOUT_MS = 60_000;
const POLL_MS = 100;

/** Calls `print` for each step of the demo, as soon as that step has been observed. */
export async function demonstrateFailover(print: (line: string) => void): Promise<void> {
  await using cluster = await Cluster.start({ regions: REGIONS, logFolder: false, onProgress: print });
  for (const { name, servers, clients, http } of cluster.regions) {
    print(`Region ${name} is up at ${http}: ${counted(servers.length, "server")}, ${clients.length} node.`);
  }
  const api = apiAt(cluster.region("us").http, undefined, TIMEOUT_MS);
  const running = (...counts: number[]): Promise<string> => untilRunning(cluster, api, counts);

  await api.call("PUT /v1/jobs", { body: { Job: shopJob(REGIONS, 2, DELAY) } });
  print(`Registered the HTTP service "shop" with steppe_failover_after = "${DELAY}".`);
  print(`Allocations running: ${await running(2, 2, 2)}.`);
  await using customer = new Customer(["eu", "us", "ap"].map((name) => cluster.region(name).http));
  const response = async (...regions: string[]): Promise<string> => {
    const { region, url } = await customer.responseFrom(...regions);
    return `${region} responds at ${url}`;
  };
  print(`A client in eu sends requests to the nearest healthy instance: ${await response("eu")}`);

  await cluster.crash("eu");
  print("Crashed eu: its servers, node and allocations are down.");
  print(`Traffic failed over: ${await response("us", "ap")}`);
  print(`Allocations failed over: ${await running(3, 0, 3)}.`);

  await cluster.restart("eu");
  print(`Restarted eu. The extra allocations keep running until eu has been healthy for ${DELAY}.`);
  print(`Traffic failed back: ${await response("eu")}`);
  print(`Allocations failed back: ${await running(2, 2, 2)}.`);
  print(`${customer.succeeded} of ${customer.succeeded + customer.failed} client requests succeeded.`);
}

/** Waits until each region has its count of instances, both healthy in Steppe and alive as processes. */
async function untilRunning(cluster: Cluster, api: ApiClient, counts: readonly number[]): Promise<string> {
  const describe = (found: readonly number[]): string => REGIONS.map((name, n) => `${found[n]} in ${name}`).join(", ");
  const wanted = describe(counts);
  const isReached = async (): Promise<boolean> => {
    const live = await Promise.all(REGIONS.map(async (name) => (await cluster.liveAllocations(name)).length));
    if (describe(live) !== wanted) return false;
    const { Regions } = await api.call("GET /v1/job/{id}/regions", { id: "shop" });
    return describe((Regions ?? []).map(({ Healthy }) => Healthy)) === wanted;
  };
  await until(`the shop runs ${wanted}`, isReached, { timeoutMs: TIMEOUT_MS, pauseMs: POLL_MS });
  return wanted;
}
