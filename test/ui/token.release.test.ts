// With access control on, the page asks for a token when it needs one, and keeps it in the tab.
import { afterAll, beforeAll, expect, test } from "vitest";
import { seriousViolations } from "./accessibility.ts";
import { type Stage, startStage } from "./browser.ts";

const SECRET = "6f1d2c3b-4a59-4e68-8f77-9a0b1c2d3e4f";

let stage: Stage;
beforeAll(async () => {
  const config = () => ({ acl: { enabled: true }, ui: { label: { text: "with locks" } } });
  stage = await startStage({ regions: ["us"], natsNodes: 0, clients: 0, config });
  await stage.cluster.region("us").request("PUT", "/v1/acl/bootstrap", { BootstrapSecret: SECRET });
});
afterAll(() => stage[Symbol.asyncDispose]());

test("the page prompts for a token when a request is denied, and keeps the token across a reload", async () => {
  const page = await stage.open("us", "#/clients");
  await page.getByText("with locks").waitFor();
  const dialog = page.getByRole("dialog", { name: "ACL token required" });
  await dialog.getByLabel("Secret ID").fill(SECRET);
  expect(await seriousViolations(page)).toEqual([]);
  await dialog.getByRole("button", { name: "Use token" }).click();
  await dialog.waitFor({ state: "hidden" });
  await page.getByText("No nodes found.").waitFor();
  expect(await page.evaluate(() => sessionStorage.getItem("steppe-token"))).toBe(SECRET);
  await page.reload();
  await page.getByText("No nodes found.").waitFor();
  expect(await dialog.isVisible()).toBe(false);
});

test("the fault buttons appear with the cluster's token, and work", async () => {
  await using guarded = await startStage({ regions: ["us"], natsNodes: 0, acl: true, logFolder: false });
  const page = await guarded.open("us", "#/clients", { token: "" });
  await page.getByLabel("Secret ID").fill(guarded.cluster.token ?? "");
  await page.getByRole("button", { name: "Use token" }).click();
  await page.getByRole("link", { name: "Regions" }).click();
  const form = page.getByRole("group", { name: "Run an operation" });
  await form.getByLabel("Operation", { exact: true }).selectOption("pause");
  await form.getByLabel("target", { exact: true }).selectOption("us/client-1");
  await form.getByRole("button", { name: "Apply" }).click();

  await page.getByText("Paused us/client-1.").waitFor();
  expect(guarded.cluster.process("us/client-1").state).toBe("paused");
});
