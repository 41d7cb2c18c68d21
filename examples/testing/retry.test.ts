// Does your client retry safely? The cluster loses one response, and its ledger tells whether the retry ran a job twice.
// Copy this file into a project that has Steppe (docs/start/install.md), and run:
//   npm install --save-dev vitest@4 && npx vitest run
import { randomUUID } from "node:crypto";
import { Cluster } from "steppe/testing";
import { clusterTest } from "steppe/vitest";
import { expect } from "vitest";

// The tests share a cluster, which is reset between them.
const test = clusterTest(Cluster, { regions: ["us"], natsNodes: 0, clients: 0 }, { scope: "file" });

const task = { Name: "send", Driver: "raw_exec", Config: { command: "/bin/true" } };
const job = {
  ID: "invoice",
  Type: "batch",
  ParameterizedJob: { MetaRequired: ["order"] },
  TaskGroups: [{ Name: "invoice", Tasks: [task] }],
};

/** The client under test: it tries again when no response comes. */
async function sendInvoice(address: string, order: string, headers: Record<string, string> = {}): Promise<void> {
  const body = JSON.stringify({ Meta: { order } });
  const attempt = () => fetch(`${address}/v1/job/invoice/dispatch`, { method: "PUT", headers, body });
  const response = await attempt().catch(attempt);
  if (!response.ok) throw new Error(await response.text());
}

async function loseTheFirstResponse(cluster: Cluster): Promise<void> {
  await cluster.run(job);
  await cluster.apply("api-lose-response us -count 1 -path /v1/job/invoice/dispatch");
}

test("a retry without an Idempotency-Key sends the invoice twice", async ({ cluster }) => {
  await loseTheFirstResponse(cluster);
  await sendInvoice(cluster.region("us").http, "1001");
  await expect(cluster.ledger.assertIntact()).rejects.toMatchObject({ summary: { acknowledged: 3, doubled: 1 } });
}, 600_000);

test("a retry with the same key sends it once", async ({ cluster }) => {
  await loseTheFirstResponse(cluster);
  await sendInvoice(cluster.region("us").http, "1001", { "Idempotency-Key": randomUUID() });
  expect(await cluster.ledger.assertIntact()).toMatchObject({ acknowledged: 2, confirmed: 2 });
}, 600_000);
