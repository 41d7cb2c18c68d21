// How long the report of a chaos run takes to open in Chromium.
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { renderPage } from "../../packages/chaos/src/report/page.ts";
import { busyRun } from "../../packages/chaos/src/report/testing/results.ts";
import { launchChromium, openTab } from "../../test/support/chromium.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import { type Cell, figure, type Scenario } from "./scenario.ts";

export const report: Scenario = {
  name: "report",
  summary: "opening the report of a chaos run with up to a million operations",
  async run() {
    using folder = mkdtempDisposableSync(join(tmpdir(), "steppe-bench-"));
    await using browser = await launchChromium();
    const file = join(folder.path, "index.html");
    const rows: Cell[][] = [];
    for (const length of [10_000, 1_000_000]) {
      const html = renderPage(...busyRun(length));
      writeFileSync(file, html);
      const { openMs } = await rounds(ROUNDS, async () => {
        await using page = await openTab(browser);
        const startMs = performance.now();
        await page.goto(pathToFileURL(file).href);
        // Only a screenshot shows that the page has been painted.
        await page.screenshot();
        return { openMs: performance.now() - startMs };
      });
      rows.push([figure(length), figure(html.length / 1e6), openMs]);
    }
    return [{ title: "The report of a chaos run", columns: ["operations", "MB", "ms until painted"], rows }];
  },
};
