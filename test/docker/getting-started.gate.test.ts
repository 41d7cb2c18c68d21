import { expect, test } from "vitest";
import { followFirstPages, openProject } from "../manual/first-pages.ts";
import { readPage } from "../manual/page.ts";
import { buildImages, findEngine } from "./engine.ts";
import { engineContents } from "./engine-contents.ts";

test("the README and getting-started.md print what they show in Docker, and leave nothing in the engine", async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  const before = engineContents();

  const terminal = await openProject({ DOCKER_HOST: process.env.DOCKER_HOST });
  // The README's failover test uses no Docker, and test/manual/readme.gate.test.ts runs it.
  const [readme = ""] = readPage("README.md").split("## Test a failover");
  await followFirstPages(terminal, readme, readPage("docs/start/getting-started.md"));
  await terminal.exit();

  expect(engineContents()).toEqual(before);
});
