// The report of a chaos run, as a browser parses and draws it.
import type { Page } from "playwright-core";
import { beforeAll, expect, test } from "vitest";
import { renderJunit } from "../../packages/chaos/src/report/junit.ts";
import { renderPage } from "../../packages/chaos/src/report/page.ts";
import { detailsSaying, longResult, resultSaying } from "../../packages/chaos/src/report/testing/results.ts";
import { launchChromium, openTab } from "../support/chromium.ts";

const TEXT = `</title></script>"'><img src="a.png">]]>&amp;\n😀`;
const awkward = resultSaying(`${TEXT}\0\ud800`);
const SHOWN = `${TEXT}\\u{0}\\u{d800}`;

let page: Page;
beforeAll(async () => {
  const browser = await launchChromium();
  page = await openTab(browser);
  return () => browser.close();
});

test("the report escapes users' text, and makes no network request", async () => {
  const requests: string[] = [];
  page.on("request", (it) => requests.push(it.url()));
  await page.setContent(renderPage(awkward, detailsSaying(awkward.name)));
  expect(await page.locator("h1").textContent()).toBe(`Could not run ${SHOWN}`);
  expect(await page.locator(".of-line span:last-child").textContent()).toBe(SHOWN);
  expect(await page.locator("img, script").count()).toBe(0);
  expect(requests).toEqual([]);
});

test("an XML parser reads users' text back from JUnit", async () => {
  const parsed = await page.evaluate((xml) => {
    const root = new DOMParser().parseFromString(xml, "application/xml");
    return [root.querySelector("parsererror")?.textContent, root.querySelector("failure")?.getAttribute("message")];
  }, renderJunit(awkward));
  expect(parsed).toEqual([undefined, SHOWN]);
});

test.each(["1×", "25×"])("an outage of 100 ms in an hour is visible at its time, at zoom %s", async (zoom) => {
  await page.setContent(renderPage(longResult()));
  await page.getByLabel(zoom, { exact: true }).check();
  const outage = page.getByTitle("30m to 30m0.1s: failing");
  // `hover` fails if another element covers the outage.
  await outage.hover();
  const box = await outage.boundingBox();
  const tick = await page.locator(".tick:visible", { hasText: /^30m$/ }).boundingBox();
  expect(box?.width).toBeGreaterThanOrEqual(3);
  expect(box?.x).toBeCloseTo(tick?.x ?? Number.NaN, 0);
});
