// The cluster and browser that the tests of forms share. ACLs are on, us serves the UI, and the work is in eu's
// namespace prod, so that a request which loses its token, region or namespace fails.
import type { Page, Route } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect } from "vitest";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { createNamespace, type Stage, startStage } from "./browser.ts";

export let stage: Stage;

export function useProdInEu(): void {
  beforeAll(async () => {
    const regions = [
      { name: "us", clients: 0 },
      { name: "eu", clients: 1 },
    ];
    const config = () => ({ ...NO_READ_REPLICAS, ui: { label: { text: "with locks" } } });
    stage = await startStage({ regions, servers: 1, natsNodes: 0, acl: true, config });
    await createNamespace(stage.cluster, "prod");
  });
  afterEach(async () => {
    await Promise.all(stage.browser.contexts().map((context) => context.close()));
  });
  afterAll(async () => {
    await stage[Symbol.asyncDispose]();
    expect(stage.complaints).toEqual([]);
  });
}

export const prod = () => stage.cluster.region("eu").api.with({ namespace: "prod" });

export const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });

export const field = (page: Page, name: string) => page.getByLabel(name, { exact: true });

export const alert = (page: Page) => page.locator(".action").getByRole("alert").textContent();

/** Clicks a button, and keeps its request to `path` from the server. Resolves with what lets it through. */
export async function clickAndHold(page: Page, name: string, path: RegExp): Promise<() => Promise<void>> {
  const held = Promise.withResolvers<Route>();
  await page.route(path, held.resolve, { times: 1 });
  await button(page, name).click();
  const route = await held.promise;
  return () => route.continue();
}
