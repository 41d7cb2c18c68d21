// The README's installation, from a fresh clone of the last commit, on the oldest Node.
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { loadSync } from "@grpc/proto-loader";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Machine, README_INSTALL, ROOT } from "./machine.ts";

const GENERATED_CLIENT = `import type { paths } from "./openapi.js";
type Registered = paths["/v1/jobs"]["put"]["responses"][200]["content"]["application/json"];
export const idOf = (data?: Registered): string | undefined => data?.EvalID;
// @ts-expect-error: no such field
export const wrong = (data: Registered) => data.EvalId;
`;

function codeBlocks(page: string): string[] {
  return [...readFileSync(join(ROOT, page), "utf8").matchAll(/^```ts\n(.*?)^```/gms)].map(([, code = ""]) => code);
}

/** The code blocks of the client's page continue the first, and reuse its names. */
function codeOfPage(): string {
  const [first, ...rest] = codeBlocks("docs/using/client.md");
  return [first, ...rest.map((code) => `{\n${code}}`)].join("\n");
}

const machine = new Machine();

beforeAll(async () => {
  await machine.setUp({ node: "20.16.0", npm: 10 });
  await machine.addNatsServer();
  await machine.online(README_INSTALL);
  // The first call downloads the Node that servers need.
  expect(await machine.online("npx --no steppe version")).toContain("Steppe v");
});

afterAll(() => machine.remove());

test("npm pack and npm install give the command, steppe/testing and the protos", async () => {
  expect(await machine.offline("node node_modules/steppe/examples/testing/crash.test.mjs")).toContain("pass 1");
  const protos = globSync("**/*.proto", { cwd: join(ROOT, "proto") });
  const packed = loadSync(protos, { includeDirs: [join(machine.project, "node_modules/steppe/proto")] });
  expect(packed["steppe.v1.Jobs"]).toHaveProperty("Register");
});

test("access control, faults, the API proxy, the ledger and runChaos work through the library", async () => {
  await machine.offline('cp "$ROOT/test/install/use-library.js" use-library.mjs && node use-library.mjs');
});

test("the client's example compiles and runs, mistakes do not compile, and openapi-typescript types a registration", async () => {
  // Without @types/node, as in a project for browsers.
  await machine.online("npm install typescript@5 openapi-typescript@7");
  const save = (name: string, text: string) => writeFileSync(join(machine.project, name), text);
  const mistakes = readFileSync(join(import.meta.dirname, "client-types.ts"), "utf8");
  save("mistakes.mts", mistakes);
  save("page.mts", codeOfPage());
  save("first.mts", codeBlocks("docs/using/client.md")[0] ?? "");
  save("generated.mts", GENERATED_CLIENT);

  const output = await machine.offline(`PATH=$PWD/node_modules/.bin:$PATH
    cp node_modules/steppe/examples/client/deploy.mts .
    trap 'steppe cluster down >/dev/null' EXIT
    steppe cluster up -regions us,eu -servers 1 -nats-nodes 0 >/dev/null
    steppe job run -detach -json -region eu node_modules/steppe/examples/hello.json >/dev/null
    openapi-typescript http://127.0.0.1:4646/v1/openapi.json -o openapi.d.ts >/dev/null
    tsc --strict --module nodenext --skipDefaultLibCheck *.mts
    node deploy.mjs
    node first.mjs`);

  expect(output).toMatch(/^us: successful/m);
  expect(output).toMatch(/^eu: successful/m);
  expect(output).toMatch(/\[0\]: hello from us\n.*\[0\]: hello from eu\nsuccessful\n$/);
  expect(mistakes.match(/@ts-expect-error/g)?.length).toBeGreaterThanOrEqual(10);
});
