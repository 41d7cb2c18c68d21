import { expect, test } from "vitest";
import { fromNomadLink } from "./nomad-links.ts";

test.each([
  ["servers", ["regions"], ""],
  ["clients/a1", ["clients", "a1"], ""],
  ["evaluations?currentEval=e1", ["evaluations", "e1"], "currentEval=e1"],
  ["jobs", ["jobs"], ""],
  ["jobs/web/evaluations", ["jobs", "web", "evaluations"], ""],
  ["jobs/web/trace", ["jobs", "web", "trace"], ""],
  ["jobs/run?namespace=prod", ["jobs", "run"], "namespace=prod"],
  ["jobs/logs", ["jobs", "logs"], ""],
  ["jobs/web@prod/versions", ["jobs", "web@prod", "versions"], ""],
  ["jobs/web/deployments", ["jobs", "web", "deployments"], ""],
  ["jobs/web?namespace=prod", ["jobs", "web@prod"], "namespace=prod"],
  ["jobs/web?namespace=*", ["jobs", "web"], "namespace=*"],
  ["jobs/report/dispatch-1-ab@prod", ["jobs", "report/dispatch-1-ab@prod"], ""],
  ["jobs/report/dispatch-1-ab", ["jobs", "report/dispatch-1-ab"], ""],
  ["variables/var/a/b@prod", ["variables", "a", "b"], "namespace=prod"],
  ["variables/path/a/b", ["variables"], "prefix=a%2Fb"],
  ["variables/var/log?region=eu", ["variables", "var", "log"], "region=eu"],
  ["variables/path/b?namespace=default", ["variables", "path", "b"], "namespace=default"],
])("Nomad's link /ui/%s leads to the matching page", (link, path, query) => {
  const [given = "", search] = link.split("?");
  const address = fromNomadLink({ path: given.split("/"), query: new URLSearchParams(search) });
  expect([address.path, String(address.query)]).toEqual([path, query]);
});
