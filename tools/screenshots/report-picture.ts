// Makes the pictures of reports in the docs: the verdict and the timeline, or the timeline alone.
//
//   bin/steppe chaos run examples/chaos/scenario.hcl -report /tmp/report
//   node tools/screenshots/report-picture.ts /tmp/report
//   bin/steppe chaos run examples/redis/partition.hcl -report /tmp/report
//   node tools/screenshots/report-picture.ts /tmp/report witness
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";
import { findChromium } from "../../test/support/chromium.ts";

const WIDTH = 1100;
/** The gap between the report's sections. */
const MARGIN = 16;

const [report, witness] = process.argv.slice(2);
if (report === undefined) throw new Error("usage: node tools/screenshots/report-picture.ts REPORT_DIRECTORY [witness]");

await using browser = await chromium.launch({ executablePath: findChromium() ?? "chromium" });
const page = await browser.newPage({ viewport: { width: WIDTH, height: 900 } });
await page.goto(pathToFileURL(join(report, "index.html")).href);
const timeline = await page.getByRole("region", { name: "Timeline" }).boundingBox();
if (timeline === null) throw new Error(`the report in ${report} has no timeline`);
// The lanes from here on say little about the witness.
const rest = await page
  .locator(".group", { hasText: /^Tasks/ })
  .first()
  .boundingBox();
const [top, bottom] = witness && rest ? [timeline.y - MARGIN, rest.y] : [0, timeline.y + timeline.height + MARGIN];
await page.screenshot({
  path: join(import.meta.dirname, "../../docs/images", witness ? "redis-witness.png" : "chaos-report.png"),
  fullPage: true,
  clip: { x: 0, y: top, width: WIDTH, height: bottom - top },
});
