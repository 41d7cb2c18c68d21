import { join } from "node:path";
import type { Page } from "playwright-core";

export const DIRECTORY = join(import.meta.dirname, "../../.cache/screenshots");

const only = process.argv.slice(2);

/** Once that text is there, and what is drawn has settled. */
export async function shoot(
  on: Page,
  name: string,
  hash: string | undefined,
  text: string,
  settleMs = 700,
): Promise<void> {
  if (hash !== undefined) await on.goto(`${new URL(on.url()).origin}/ui/${hash}`);
  if (only.length > 0 && !only.includes(name)) return;
  if (text !== "") {
    const found = on.getByText(text).filter({ visible: true }).first().waitFor({ timeout: 15_000 });
    await found.catch(() => process.stderr.write(`${name}: no ${JSON.stringify(text)}\n`));
  }
  await on.waitForTimeout(settleMs);
  await on.screenshot({ path: join(DIRECTORY, `${name}.png`), fullPage: true });
}

export function click(on: Page, name: string): Promise<void> {
  return on.getByRole("button", { name, exact: true }).first().click();
}
