import { expect, test } from "vitest";
import { asReader, openProject } from "../manual/first-pages.ts";
import { follow, readPage } from "../manual/page.ts";
import { buildImages, findEngine } from "./engine.ts";
import { engineContents } from "./engine-contents.ts";

test("docs/start/getting-started.md prints what the page shows, and leaves nothing in the engine", async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  const before = engineContents();

  const terminal = await openProject({ DOCKER_HOST: process.env.DOCKER_HOST });
  await follow(readPage("docs/start/getting-started.md"), terminal, { typed: asReader });

  expect(engineContents()).toEqual(before);
});
