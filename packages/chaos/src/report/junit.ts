import type { ChaosResult, ExpectationResult } from "../schema/result.ts";
import { formatStep, formatViolation, witnessLines } from "./format.ts";
import { type Content, markup } from "./markup.ts";

/** One test case for the run itself, so that a run that broke off is never green, and one for each expectation. */
export function renderJunit(result: ChaosResult): string {
  const { name, expectations, seed } = result;
  const count = (status: ExpectationResult["status"]) => expectations.filter((it) => it.status === status).length;
  const error = errorOf(result);
  const seconds = (result.durationMs / 1000).toFixed(3);
  const totals = markup`tests="${expectations.length + 1}" failures="${count("violated")}" errors="${error ? 1 : 0}"`;
  const testCase = (title: string, time: string, body: Content) => markup`
    <testcase classname="${name}" name="${title}" time="${time}">${body}</testcase>`;
  const cases = [
    testCase("the scenario runs to completion", seconds, error),
    ...expectations.map((it) => testCase(it.name, "0", outcomeOf(it))),
  ];
  return markup`<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="steppe chaos run" ${totals} time="${seconds}">
  <testsuite name="${name}" ${totals} skipped="${count("unchecked")}" time="${seconds}" timestamp="${result.startedAt}">
    <properties>${seed !== undefined && markup`<property name="seed" value="${seed}"/>`}</properties>${cases}
    <system-out>${[...result.faults.map((it) => formatStep(it)), ...result.notes].join("\n")}</system-out>
  </testsuite>
</testsuites>
`.source;
}

function errorOf({ verdict, error }: ChaosResult): Content {
  if (error === undefined && (verdict === "passed" || verdict === "violated")) return undefined;
  const [type, text] = [verdict === "violated" ? "error" : verdict, error ?? verdict];
  return markup`<error type="${type}" message="${text.split("\n", 1)}">${text}</error>`;
}

function outcomeOf({ status, observed, violations }: ExpectationResult): Content {
  switch (status) {
    case "held":
      return markup`<system-out>${observed}</system-out>`;
    case "unchecked":
      return markup`<skipped message="${observed}"/>`;
    case "violated":
      return markup`<failure type="violated" message="${observed}">${violations.flatMap((it) => [formatViolation(it), ...witnessLines(it)]).join("\n")}</failure>`;
  }
}
