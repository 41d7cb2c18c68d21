import axe from "axe-core";
import type { Page } from "playwright-core";

/** What axe finds serious or critical on the page as it is now, in light and in dark. */
export async function seriousViolations(page: Page): Promise<string[]> {
  // The page's content security policy would refuse a script element.
  if (await page.evaluate(() => !("axe" in window))) await page.evaluate(axe.source);
  const found: string[] = [];
  // Only colours differ, so the second run checks only those.
  for (const [colorScheme, options] of [
    ["dark", { runOnly: "color-contrast" }],
    ["light", {}],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    const violations = await page.evaluate(
      async (given) => (await (window as unknown as { axe: typeof axe }).axe.run(given)).violations,
      { ...options, resultTypes: ["violations"] } as axe.RunOptions,
    );
    for (const { id, impact, nodes } of violations) {
      if (impact !== "serious" && impact !== "critical") continue;
      found.push(...nodes.map(({ html, failureSummary }) => `${colorScheme}: ${id}: ${html}\n${failureSummary}`));
    }
  }
  return found;
}

/** The start of the text of each table, reason or page that does not fit its box. The terminal fits itself. */
export function clipped(page: Page): Promise<string[]> {
  return page
    .locator("html:has(main), .scroll, .reason")
    .evaluateAll((all) =>
      all
        .filter((it) => it.scrollWidth > it.clientWidth || (it.matches(".reason") && it.scrollHeight > it.clientHeight))
        .map((it) => it.textContent.trim().slice(0, 80)),
    );
}
