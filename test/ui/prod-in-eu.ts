// The cluster and browser that the tests of forms share. ACLs are on, us serves the UI, and the work is in eu's
// namespace prod, so that a request which loses its token, region or namespace fails.
import type { Page } from "playwright-core";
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

export const alert = (page: Page) => page.getByRole("alert").textContent();

/** Keeps the page's next request to `path` from the server. Resolves, once it is made, with what lets it through. */
export function hold(page: Page, path: RegExp): Promise<() => Promise<void>> {
  return new Promise((resolve) => void page.route(path, (route) => resolve(() => route.continue()), { times: 1 }));
}
