import { expect } from "vitest";
import { acknowledgedIn, expectLossInEu, run, violationsOf } from "./example.ts";

export async function expectCaught(...args: string[]): Promise<void> {
  const done = await run(3, ...args);
  const violations = violationsOf(done.result);
  expect(Object.keys(violations)).toEqual(["orders", "primary"]);
  expectLossInEu(done, 3);
  expect(done.page).toMatch(/<span>partition eu<.*sentinel[^<]*<\/span><span>[^<]*\+switch-master/s);
  expect(violations.primary?.text).toContain("both held the role");
  const holders = violations.primary?.witness?.map(({ client, fault }) => `${client} ${fault}`);
  expect(holders).toContain("eu#1 during partition eu");
  expect(holders).toContainEqual(expect.stringMatching(/^(us|ap)#1 during partition eu$/));
}

export async function expectPassed(...args: string[]): Promise<void> {
  const done = await run(0, ...args);
  expect(done.result.expectations.slice(0, 2)).toMatchObject([
    {
      status: "held",
      observed: expect.stringMatching(`^0 lost of ${acknowledgedIn("eu", done).length} acknowledged, longest lag`),
    },
    { status: "held", observed: "3 instances asked, 1 held the role" },
  ]);
}
