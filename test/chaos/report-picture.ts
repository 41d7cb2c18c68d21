// Makes docs/chaos-report.png, the verdict and the timeline of a report:
//
//   bin/steppe chaos run examples/chaos/scenario.hcl -report /tmp/report
//   node test/chaos/report-picture.ts /tmp/report
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";
import { findChromium } from "../kit/chromium.ts";

const WIDTH = 1100;
/** The gap between the report's sections. */
const MARGIN = 16;

const [report] = process.argv.slice(2);
if (report === undefined) throw new Error("usage: node test/chaos/report-picture.ts REPORT_DIRECTORY");

await using browser = await chromium.launch({ executablePath: findChromium() ?? "chromium" });
const page = await browser.newPage({ viewport: { width: WIDTH, height: 900 } });
await page.goto(pathToFileURL(join(report, "index.html")).href);
const timeline = await page.getByRole("region", { name: "Timeline" }).boundingBox();
if (timeline === null) throw new Error(`the report in ${report} has no timeline`);
await page.screenshot({
  path: join(import.meta.dirname, "../../docs/chaos-report.png"),
  fullPage: true,
  clip: { x: 0, y: 0, width: WIDTH, height: timeline.y + timeline.height + MARGIN },
});
