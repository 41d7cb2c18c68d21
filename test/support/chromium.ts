import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

/** The headless shell comes first: the full browser builds a window for each context, at over a second of CPU time. */
const NAMES = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];

/** The browser of this machine; undefined where there is none. */
export function findChromium(): string | undefined {
  const folders = (process.env.PATH ?? "").split(delimiter);
  return NAMES.flatMap((name) => folders.map((folder) => join(folder, name))).find((path) => existsSync(path));
}

export function launchChromium(): Promise<Browser> {
  return chromium.launch({ executablePath: findChromium() ?? "chromium", timeout: DEADLINE_MS });
}

/** A tab in a context of its own. Its waits, and those of the tabs that it opens, end at `DEADLINE_MS`. */
export async function openTab(browser: Browser, options?: BrowserContextOptions): Promise<Page> {
  const page = await browser.newPage(options);
  page.context().setDefaultTimeout(DEADLINE_MS);
  return page;
}
