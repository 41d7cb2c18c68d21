// Links in the manual lead somewhere, also in the installed package; the commands that it names exist; every page can be found.
import { existsSync, globSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { STEPPE_VERSION } from "@steppe/model/version";
import { expect, test } from "vitest";
import { COMMANDS, findCommand } from "../../packages/cli/src/commands.ts";
import { AGENT_FILE_PATH, agentFileType } from "../../tools/docs/agent-file-type.ts";
import { configurationPage } from "../../tools/docs/configuration-page.ts";
import { unpadded } from "./table-rows.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const pages = globSync(["README.md", "CHANGELOG.md", "docs/**/*.md"], { cwd: ROOT }).map((name) => join(ROOT, name));
const { version, files } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));

/** The links of a page to files of the tree. */
function linksOf(page: string): { link: string; target: string; anchor: string | undefined }[] {
  const links = [...readFileSync(page, "utf8").matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = ""]) => link);
  return links
    .filter((link) => !/^[a-z]+:/.test(link))
    .map((link) => {
      const [path = "", anchor] = link.split("#");
      return { link, target: path === "" ? page : resolve(dirname(page), path), anchor };
    });
}

/** Whether npm packs the path. The last matching entry in `files` of package.json decides; npm adds the README. */
function isPacked(path: string): boolean {
  const entries: string[] = ["README.md", ...files];
  const entry = entries.findLast((it) => `${relative(ROOT, path)}/`.startsWith(`${it.replace(/^!/, "")}/`));
  return entry !== undefined && !entry.startsWith("!");
}

/** The anchors that GitHub derives from a page's headings. */
function anchorsOf(page: string): string[] {
  const headings = readFileSync(page, "utf8")
    .replaceAll(/^```.*?^```/gms, "")
    .matchAll(/^#+ (.+)$/gm);
  return [...headings].map(([, text = ""]) =>
    text
      .toLowerCase()
      .replaceAll(/[^\w\s-]/g, "")
      .trim()
      .replaceAll(" ", "-"),
  );
}

test.each(pages.map((page) => [relative(ROOT, page)]))("%s has no broken link or unknown command", (name) => {
  const page = join(ROOT, name);
  const broken = linksOf(page).filter(
    ({ target, anchor }) =>
      !existsSync(target) || !isPacked(target) || (anchor !== undefined && !anchorsOf(target).includes(anchor)),
  );
  expect(broken.map(({ link }) => link)).toEqual([]);

  const named = [...readFileSync(page, "utf8").matchAll(/(?:`|^|^\$ )steppe((?: [a-z][a-z-]*)+)/gm)];
  const isGroup = (words: string) => words === "help" || Object.keys(COMMANDS).some((it) => it.startsWith(`${words} `));
  const unknown = named
    .map(([, words = ""]) => words.trim().replace(/^help /, ""))
    .filter((it) => !findCommand(it.split(" ")) && !isGroup(it));
  expect(unknown).toEqual([]);
});

test("the README links to the manual's index, and the index to every page", () => {
  const index = join(ROOT, "docs/README.md");
  expect(linksOf(join(ROOT, "README.md")).map(({ target }) => target)).toContain(index);
  const linked = linksOf(index).map(({ target }) => target);
  expect(pages.filter((page) => basename(page) !== "README.md" && !linked.includes(page))).toEqual([]);
});

test("the pages that code, deploy files and examples mention exist", () => {
  const patterns = ["{bin,deploy,examples,proto,scripts,test,.ci}/**", "packages/*/src/**", "*.ts"];
  const mentions = globSync(patterns, {
    cwd: ROOT,
    exclude: ["test/upgrade/fixtures/**", "deploy/certificates/**"],
    withFileTypes: true,
  })
    .filter((entry) => entry.isFile())
    .map((entry) => resolve(ROOT, entry.parentPath, entry.name))
    .flatMap((file) =>
      [...readFileSync(file, "utf8").matchAll(/\bdocs\/[\w/-]+\.md\b/g)].map(([page]) => ({ file, page })),
    );
  expect(mentions.length).toBeGreaterThan(30);
  expect(mentions.filter(({ page }) => !existsSync(join(ROOT, page)))).toEqual([]);
});

test("docs/reference/configuration.md has every option of the agent's files (npm run docs writes it)", () => {
  expect(unpadded(readFileSync(join(ROOT, "docs/reference/configuration.md"), "utf8"))).toBe(
    unpadded(configurationPage()),
  );
});

test("the library's type of the configuration has every option too (npm run docs writes it)", () => {
  expect(readFileSync(AGENT_FILE_PATH, "utf8")).toBe(agentFileType());
});

test("the package, the command and the manual name one version", () => {
  const texts = pages.map((page) => readFileSync(page, "utf8"));
  const packed = [...texts.join().matchAll(/steppe-([\d.]+)\.tgz/g)].map(([, it]) => it);
  expect(new Set([STEPPE_VERSION, ...packed])).toEqual(new Set([version]));
});
