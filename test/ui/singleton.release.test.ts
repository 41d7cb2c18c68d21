// A singleton's page in a real browser, through a handover and the loss of its holder.

import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";
import { votersAreReady } from "../support/voters.ts";
import { seriousViolations } from "./accessibility.ts";
import { createNamespace, startStage } from "./browser.ts";

const REGIONS = ["us", "eu", "ap"];

test("the page hands a singleton over, and follows it through a crash", async () => {
  await using stage = await startStage({ regions: REGIONS, natsNodes: 0, acl: true });
  await createNamespace(stage.cluster, "prod");
  await votersAreReady(stage.cluster);
  const Job = mockTaskJob("one", {
    // The successor learns the reason only if it sees the holder stopping.
    config: { run_for: "1h", kill_after: "2s" },
    group: { Update: { MinHealthyTime: 1e9 } },
    job: {
      Meta: { steppe_singleton: "true", steppe_failover_after: "15s" },
      Multiregion: { Regions: REGIONS.map((Name) => ({ Name })) },
    },
  });
  expect((await stage.cluster.region("us").request("PUT", "/v1/jobs?namespace=prod", { Job })).status).toBe(200);
  const page = await stage.open("us", "#/jobs/one@prod");
  const card = page.getByRole("region", { name: "Singleton" });
  const holder = (name: string) => card.getByRole("definition").first().filter({ hasText: name }).waitFor();
  const handOver = card.getByRole("button", { name: "Hand over" });
  await holder("us");

  await card.getByLabel("Successor").selectOption("ap");
  await handOver.click();
  await card.getByText("Stop one in us, namespace prod, and then start it in ap?").waitFor();
  await card.getByRole("button", { name: "Yes" }).click();
  await holder("ap");
  await card
    .getByRole("definition")
    .getByText(/released the lease: an operator handed it over/)
    .waitFor();

  // The job counts as moved from ap only if the read replica has seen it run there.
  await eventually(async () =>
    expect(
      await stage.cluster.region("us").request("GET", "/v1/job/one/allocations?namespace=prod&region=ap&max_stale=1m"),
    ).toMatchObject({ headers: { "steppe-copied-regions": "ap" }, body: [{ ClientStatus: "running" }] }),
  );
  await stage.cluster.apply({ kind: "crash", target: "ap" });
  await card.getByText("its lease has not expired").waitFor();
  expect(await handOver.isDisabled()).toBe(true);
  await card.getByRole("definition").getByText('the lease of region "ap" expired').waitFor();
  await holder("us");
  // The second lease is known from the read replica of the crashed region.
  await eventually(async () =>
    expect(await card.getByRole("table").last().getByRole("row").allInnerTexts()).toEqual([
      expect.stringMatching(/^Acquired/i),
      expect.stringMatching(/us\s+\d+\s+the lease of region "ap" expired\s+–$/),
      expect.stringMatching(/ap\s+\d+\s+region "us" released the lease: an operator handed it over/),
      expect.stringMatching(/us\s+\d+\s+it is the job's first region\s+an operator handed it over to region "ap"$/),
    ]),
  );
  expect(await seriousViolations(page)).toEqual([]);
  await page.getByRole("link", { name: "Regions", exact: true }).click();
  await page.getByRole("region", { name: "Region ap" }).getByText("one prod moved to us").waitFor();
  expect(stage.complaints).toEqual([]);
});
