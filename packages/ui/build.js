// Builds the web page: `node packages/ui/build.js [FOLDER]`. Any server can serve the files, under any path.
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "vite";

const root = dirname(fileURLToPath(import.meta.url));

/** Resolves with the files that went into it. */
export async function buildPage(folder) {
  const { output } = await build({
    root,
    configFile: false,
    logLevel: "warn",
    // Relative: a proxy may put the page into a subfolder.
    base: "./",
    build: {
      outDir: folder,
      emptyOutDir: true,
      // In a file of its own always: the page's policy allows no other.
      assetsInlineLimit: 0,
      modulePreload: { polyfill: false },
      target: ["chrome123", "firefox128", "safari17.5"],
      rolldownOptions: { input: [join(root, "index.html"), join(root, "terminal.html")] },
    },
  });
  return output.flatMap(({ moduleIds = [] }) => moduleIds);
}

/** A build empties its output folder, so one that is named on the command line must have nothing to lose. */
export function refuseUsedFolder(folder) {
  if (existsSync(folder) && readdirSync(folder).length > 0) {
    throw new Error(`${folder} is not empty: build into a new or empty folder`);
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const folder = resolve(process.argv[2] ?? join(root, "dist"));
  if (process.argv[2] !== undefined) refuseUsedFolder(folder);
  await buildPage(folder);
}
