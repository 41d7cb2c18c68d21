// `steppe/client` and the OpenAPI document as a user gets them: from the packed package, in an empty project.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { INSTALL_TARBALL, machineWith, ROOT } from "./machine.ts";

const TSC = "npx --no -- tsc --strict --module nodenext";

function codeBlocks(page: string): string[] {
  return [...readFileSync(join(ROOT, page), "utf8").matchAll(/^```ts\n(.*?)^```/gms)].map(([, code = ""]) => code);
}

/** The code blocks of the client's page continue the first, and reuse its names. */
function codeOfPage(): string {
  const [first, ...rest] = codeBlocks("docs/using/client.md");
  return [first, ...rest.map((code) => `{\n${code}}`)].join("\n");
}

const GENERATED_CLIENT = `import type { paths } from "./openapi.js";
type Registered = paths["/v1/jobs"]["put"]["responses"][200]["content"]["application/json"];
export const idOf = (data?: Registered): string | undefined => data?.EvalID;
// @ts-expect-error: no such field
export const wrong = (data: Registered) => data.EvalId;
`;

test("the example compiles and runs on the oldest Node, mistakes do not compile, and openapi-typescript types a registration", async () => {
  const machine = await machineWith({ node: "20.16.0", npm: 10 });
  await machine.addNatsServer();
  // Without @types/node, as in a project for browsers.
  await machine.online(`${INSTALL_TARBALL}\nnpm install typescript@5 openapi-typescript@7`);
  const save = (name: string, text: string) => writeFileSync(join(machine.project, name), text);
  const mistakes = readFileSync(join(import.meta.dirname, "client-types.ts"), "utf8");
  save("mistakes.mts", mistakes);
  save("page.mts", codeOfPage());
  save("readme.mts", codeBlocks("README.md").find((it) => it.includes("steppe/client")) ?? "");
  save("generated.mts", GENERATED_CLIENT);

  const output = await machine.offline(`cp node_modules/steppe/examples/client/deploy.mts .
    ${TSC} deploy.mts readme.mts
    trap 'npx --no steppe cluster down >/dev/null' EXIT
    npx --no steppe cluster up -regions us,eu >/dev/null
    npx --no -- steppe job run -detach -json -region eu node_modules/steppe/examples/hello.json >/dev/null
    npx --no -- openapi-typescript http://127.0.0.1:4646/v1/openapi.json -o openapi.d.ts >/dev/null
    ${TSC} --noEmit mistakes.mts page.mts generated.mts
    node deploy.mjs
    node readme.mjs`);

  expect(output).toMatch(/^us: successful/m);
  expect(output).toMatch(/^eu: successful/m);
  expect(output).toMatch(/\[0\]: hello from us\n.*\[0\]: hello from eu\nsuccessful\n$/);
  expect(mistakes.match(/@ts-expect-error/g)?.length).toBeGreaterThanOrEqual(10);
});
