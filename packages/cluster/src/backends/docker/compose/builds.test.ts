import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { builtAs, withBuilds } from "./builds.ts";
import type { Build, Model } from "./model.ts";

const build = { context: import.meta.dirname };

function servicesOf(services: Model["services"], warnings: string[] = []): Model["services"] {
  return withBuilds({ name: "shop", services }, (text) => warnings.push(text)).services;
}

test.each([
  ["app", "app", true],
  ["app", "docker.io/library/app:latest", true],
  ["acme/app:latest", "docker.io/acme/app", true],
  [undefined, "shop-api", true],
  ["app", "app:1", false],
  ["app", "acme/app", false],
])("where the image %s is built, a service with the image %s is built too: %s", (built, image, isBuilt) => {
  const api = { build, platform: "linux/amd64", ...(built && { image: built }) };
  expect(servicesOf({ worker: { image }, api }).worker).toEqual(isBuilt ? { ...api, image } : { image });
});

test.each<[string, Build, object | undefined]>([
  ["FROM --platform=linux/amd64 base:latest", {}, { base: "service:tools" }],
  ["FROM other\nCOPY --from=base /a /a", {}, { base: "service:tools" }],
  ["ARG IMAGE=base\nFROM $IMAGE", {}, { base: "service:tools" }],
  ["ARG IMAGE=base\nFROM $IMAGE", { args: { IMAGE: "other" } }, undefined],
  ["FROM tools", { additional_contexts: { tools: "docker-image://base" } }, { tools: "service:tools" }],
  ["FROM base", { additional_contexts: { base: "/elsewhere" } }, { base: "/elsewhere" }],
  ["FROM other AS base\nFROM base", {}, undefined],
  ["FROM app", {}, undefined],
])("a build of %j with %j gets the contexts %j", (dockerfile_inline, more, contexts) => {
  const api = { image: "app", build: { ...build, dockerfile_inline, ...more } };
  const { api: built, worker } = servicesOf({ tools: { image: "base", build }, api, worker: { image: "app" } });
  expect([built, worker].map((it) => it?.build?.additional_contexts)).toEqual([contexts, contexts]);
});

test("a Dockerfile may have a byte order mark, CRLF and a comment in Latin-1", () => {
  const context = mkdtempSync(join(tmpdir(), "steppe-builds-"));
  onTestFinished(() => rmSync(context, { recursive: true }));
  writeFileSync(join(context, "Dockerfile"), "\xef\xbb\xbfFROM base\r\n# caf\xe9\r\n", "latin1");
  const { api } = servicesOf({ tools: { image: "base", build }, api: { build: { context } } });
  expect(api?.build?.additional_contexts).toEqual({ base: "service:tools" });
});

test("a service whose sources are missing runs its image, with a warning", () => {
  const warnings: string[] = [];
  const services = servicesOf({ api: { image: "app", build: { context: "/no/such" } } }, warnings);
  expect([services, warnings]).toEqual([{ api: { image: "app" } }, [expect.stringContaining("runs app as it is")]]);
});

test("a build writes only the image of the copy", () => {
  const service = { image: "app", pull_policy: "always", build: { ...build, tags: ["app:1"], cache_to: ["app:c"] } };
  expect({ ...service, ...builtAs("copy-api", service) }).toEqual({ image: "copy-api", pull_policy: "never", build });
});
