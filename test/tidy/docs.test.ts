// Links between the pages, and to files of the tree, lead somewhere; the commands that pages name exist.
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { STEPPE_VERSION } from "@steppe/model/version";
import { expect, test } from "vitest";
import { COMMANDS, findCommand } from "../../packages/cli/src/commands.ts";
import { configurationPage } from "../../scripts/configuration-page.ts";
import { unpadded } from "./table-rows.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const pages = globSync(["README.md", "docs/**/*.md"], { cwd: ROOT }).map((name) => join(ROOT, name));

/** As the site that shows them makes anchors of headings. */
function anchorsOf(page: string): string[] {
  const headings = readFileSync(page, "utf8").matchAll(/^#+ (.+)$/gm);
  return [...headings].map(([, text = ""]) =>
    text
      .toLowerCase()
      .replaceAll(/[^\w\s-]/g, "")
      .trim()
      .replaceAll(" ", "-"),
  );
}

test.each(pages.map((page) => [relative(ROOT, page)]))("%s", (name) => {
  const page = join(ROOT, name);
  const links = [...readFileSync(page, "utf8").matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = ""]) => link);
  const broken = links.filter((link) => {
    if (/^[a-z]+:/.test(link)) return false;
    const [path = "", anchor] = link.split("#");
    const target = path === "" ? page : resolve(dirname(page), path);
    return !existsSync(target) || (anchor !== undefined && !anchorsOf(target).includes(anchor));
  });
  expect(broken).toEqual([]);

  const named = [...readFileSync(page, "utf8").matchAll(/(?:`|^|^\$ )steppe((?: [a-z][a-z-]*)+)/gm)];
  const isGroup = (words: string) => words === "help" || Object.keys(COMMANDS).some((it) => it.startsWith(`${words} `));
  const unknown = named
    .map(([, words = ""]) => words.trim().replace(/^help /, ""))
    .filter((it) => !findCommand(it.split(" ")) && !isGroup(it));
  expect(unknown).toEqual([]);
});

test("docs/reference/configuration.md has every option of the agent's files (npm run docs writes it)", () => {
  expect(unpadded(readFileSync(join(ROOT, "docs/reference/configuration.md"), "utf8"))).toBe(
    unpadded(configurationPage()),
  );
});

test("the package, the command and the manual name one version", () => {
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const texts = pages.map((page) => readFileSync(page, "utf8"));
  const packed = [...texts.join().matchAll(/steppe-([\d.]+)\.tgz/g)].map(([, it]) => it);
  expect(new Set([STEPPE_VERSION, ...packed])).toEqual(new Set([version]));
});
