// For each alert that the manual advises, a scenario that brings real servers into its condition.
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAuthority } from "@steppe/runtime/certificates";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { NEW_KEY, OLD_KEY, ok } from "../servers/keyring.ts";
import { startAll } from "../servers/replicated.ts";
import { slowDisk } from "../servers/slow-disks.ts";
import { call } from "../support/api.ts";
import { largeJob, mockTaskJob } from "../support/jobs.ts";
import type { Machine } from "../support/machines.ts";
import { writeCertificate } from "../support/short-certificates.ts";
import { MonitoredRegions } from "./monitored-regions.ts";

interface Scenario {
  readonly condition: string;
  readonly tier: "gate" | "release";
  /** The alerts that must fire, by their names in the manual. */
  readonly alerts: readonly string[];
  /** Brings about the condition, and leaves its remedy in `undo`. Resolves with where the alerts must fire. */
  cause(regions: MonitoredRegions, undo: AsyncDisposableStack): Promise<"us" | "eu" | Machine>;
}

const plus = (more: string) => (hcl: string) => `${hcl}\n${more}\n`;

async function runJob(server: Machine, Job: { readonly ID: string }, undo: AsyncDisposableStack): Promise<void> {
  await eventually(() => ok(server, "PUT", "jobs", { Job }));
  undo.defer(() => ok(server, "DELETE", `job/${Job.ID}?purge=true&global=true`));
}

export const SCENARIOS: readonly Scenario[] = [
  {
    condition: "a server's NATS node does not sync",
    tier: "gate",
    alerts: ["LogNotSynced"],
    async cause(regions, undo) {
      undo.use(await regions.restart(regions.us[0], plus('server { durability = "journal" }')));
      return regions.us[0];
    },
  },
  {
    condition: "a server's journal syncs slowly",
    tier: "release",
    alerts: ["DiskSlow"],
    async cause({ us: [server] }, undo) {
      undo.use(await slowDisk(server, "journal", 300));
      return server;
    },
  },
  {
    condition: "a server cannot write snapshots",
    tier: "release",
    alerts: ["SnapshotsFail"],
    async cause(regions, undo) {
      const { eu } = regions;
      undo.use(await regions.restart(eu, plus('server { snapshot_age = "1s" }')));
      // The alert must end without a restart.
      undo.defer(() => regions.untilSilent());
      const folder = join(eu.dataDir, "server/snapshots");
      renameSync(folder, `${folder}.away`);
      writeFileSync(folder, "");
      undo.defer(() => {
        rmSync(folder);
        renameSync(`${folder}.away`, folder);
      });
      return eu;
    },
  },
  {
    condition: "jobs fill a server's heap",
    tier: "gate",
    alerts: ["HeapNearlyFull", "HeapRefusals"],
    async cause(regions, undo) {
      const { eu } = regions;
      undo.use(await regions.restart(eu, (hcl) => hcl, { NODE_OPTIONS: "--max-old-space-size=96" }));
      await regions.untilSilent();
      let count = 0;
      const register = () => {
        const Job = largeJob(`large-${count++}`, { Type: "batch", ParameterizedJob: {} });
        return call("PUT", `${eu.http}/v1/jobs`, { Job });
      };
      await eventually(async () => {
        let response = await register();
        while (response.status === 200) response = await register();
        expect(response.text).toContain("nearly out of memory");
      });
      return eu;
    },
  },
  {
    condition: "one server of three has crashed",
    tier: "release",
    alerts: ["AgentDown", "ServerUnhealthy", "NoFailureTolerance"],
    async cause({ us: [server] }, undo) {
      await server.crash();
      undo.defer(() => server.start());
      return "us";
    },
  },
  {
    condition: "two servers of three have crashed",
    tier: "release",
    alerts: ["NoLeader", "LogUnreachable"],
    async cause({ us }, undo) {
      await Promise.all(us.slice(1).map((it) => it.crash()));
      undo.defer(() => startAll(us.slice(1)));
      return "us";
    },
  },
  {
    condition: "only one server of three is back after an outage, and waits for the log",
    tier: "release",
    alerts: ["NoLeader"],
    async cause({ us, prometheus }, undo) {
      await Promise.all(us.map((it) => it.crash()));
      await us[0].launch();
      undo.defer(() => startAll(us.slice(1)));
      await prometheus.forget();
      return "us";
    },
  },
  {
    condition: "the leader keeps changing",
    tier: "release",
    alerts: ["LeaderChanges"],
    async cause({ us, prometheus }) {
      for (const server of [...us, ...us]) {
        await eventually(`${server.name} is scraped as the leader`, async () => {
          await call("PUT", `${server.http}/v1/operator/raft/transfer-leadership?id=${server.name}.us`);
          expect(await prometheus.query(`steppe_lease_held{host="${server.name}"} == 1`)).toHaveLength(1);
        });
      }
      return "us";
    },
  },
  {
    condition: "a region's workers are paused",
    tier: "release",
    alerts: ["EvaluationsWait"],
    async cause(regions, undo) {
      undo.use(await regions.restart(regions.eu, plus("server { num_schedulers = 0 }")));
      await runJob(regions.eu, mockTaskJob("waiting"), undo);
      await regions.prometheus.forget();
      return "eu";
    },
  },
  {
    condition: "a job fits on no node",
    tier: "release",
    alerts: ["EvaluationsBlocked"],
    async cause({ eu }, undo) {
      await runJob(eu, mockTaskJob("huge", { cpu: 1e7 }), undo);
      return "eu";
    },
  },
  {
    condition: "a node has crashed",
    tier: "release",
    alerts: ["NodeDown"],
    async cause({ us: [, , node] }, undo) {
      await node.crash();
      undo.defer(() => node.start());
      return "us";
    },
  },
  {
    condition: "another region has crashed, and is declared failed",
    tier: "release",
    alerts: ["RegionUnreachable", "FailedOver"],
    async cause({ us: [us], eu }, undo) {
      const Multiregion = { Regions: ["us", "eu"].map((Name) => ({ Name, Count: 1 })) };
      const job = { Multiregion, Meta: { steppe_failover_after: "1s", steppe_failback_after: "1s" } };
      await runJob(us, mockTaskJob("web", { count: 0, job, group: { Update: { MinHealthyTime: 1e8 } } }), undo);
      await eventually(() => ok(eu, "GET", "job/web"));
      await eu.crash();
      undo.defer(() => eu.start());
      await eventually(() => ok(us, "PUT", "operator/region/eu/fail", {}));
      return "us";
    },
  },
  {
    condition: "a certificate is near its end",
    tier: "release",
    alerts: ["CertificateExpiring"],
    async cause(regions, undo) {
      const { eu } = regions;
      const files = await writeCertificate(await createAuthority("ca", 1), "server.eu.steppe", 5, eu.file);
      // Its own node agent could not register once the certificate has expired.
      undo.use(await regions.restart(eu, plus(`client { enabled = false }\ntls {\nrpc = true\n${files}}`)));
      return eu;
    },
  },
  {
    condition: "the wrapping key is lost",
    tier: "release",
    alerts: ["KeyringUnusable", "VariablesUnreadable"],
    async cause(regions, undo) {
      undo.use(await regions.restart(regions.eu, (hcl) => hcl.replace(OLD_KEY, NEW_KEY)));
      return regions.eu;
    },
  },
];

/** Declares a test for each scenario of the tier. They run in turn on the same regions. */
export function testAlerts(tier: Scenario["tier"]): void {
  const cleanup = new AsyncDisposableStack();
  let regions: MonitoredRegions;
  beforeAll(async () => {
    regions = await MonitoredRegions.start(cleanup);
    await regions.untilSilent();
  });
  afterAll(() => cleanup.disposeAsync());
  for (const { condition, alerts, cause } of SCENARIOS.filter((it) => it.tier === tier)) {
    test(`${alerts.join(", ")}: only while ${condition}`, async () => {
      {
        await using undo = new AsyncDisposableStack();
        const where = await cause(regions, undo);
        for (const alert of alerts) await regions.untilFires(alert, where);
      }
      await regions.untilSilent();
    });
  }
}
