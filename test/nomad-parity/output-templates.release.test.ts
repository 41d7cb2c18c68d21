// `-t` of Steppe's command and of Nomad's, for every field that Nomad's prints as JSON.
import { test } from "vitest";
import type { Json } from "../support/api.ts";
import { argumentsOf, expectSameOutput, nomad, useFilledAgent } from "./output-templates.ts";

useFilledAgent();

/** Fields that the compatibility page lists as missing, and one that Go prints by a method of its own. */
const NOT_COMPARED = /\.(DiskSize|LastContact|LastIndex|OIDCClientAssertion|RequestTime|Reschedule)=|^\$\.Services=/;

/** An action for each field of a value that Nomad's command has printed as JSON. */
function actionsFor(value: Json, path: string): string[] {
  const children = Object.entries(value ?? {});
  if (typeof value !== "object" || children.length === 0) return [`${path}={{${path}}}`];
  return children.flatMap(([key, item]) => {
    if (Array.isArray(value)) return Number(key) > 0 ? [] : actionsFor(item, `(index ${path} 0)`);
    const isName = /^[A-Za-z]\w*$/.test(key);
    return actionsFor(item, isName ? `${path}.${key}` : `(index ${path} ${JSON.stringify(key)})`);
  });
}

test.for([
  "acl auth-method info FORMAT ci",
  "acl auth-method list FORMAT",
  "acl binding-rule info FORMAT RULE",
  "acl binding-rule list FORMAT",
  "acl policy list FORMAT",
  "acl role list FORMAT",
  "acl token list FORMAT",
  "alloc checks FORMAT ALLOC",
  "alloc status FORMAT",
  "alloc status FORMAT ALLOC",
  "deployment list FORMAT",
  "deployment status FORMAT DEPLOYMENT",
  "eval list FORMAT",
  "eval status FORMAT EVAL",
  "job allocs FORMAT web",
  "job deployments FORMAT web",
  "job deployments -latest FORMAT web",
  "job history FORMAT web",
  "job inspect FORMAT",
  "job inspect FORMAT web",
  "job status FORMAT",
  "job status FORMAT web",
  "namespace list FORMAT",
  "namespace status FORMAT default",
  "node meta read FORMAT",
  "node pool info FORMAT default",
  "node pool jobs FORMAT default",
  "node pool list FORMAT",
  "node pool nodes FORMAT default",
  "node status FORMAT",
  "node status FORMAT NODE",
  "operator scheduler get-config FORMAT",
  "scaling policy info FORMAT POLICY",
  "scaling policy list FORMAT",
  "server members FORMAT",
  "service info FORMAT web",
  "service list FORMAT",
  "var get FORMAT a",
  "var list FORMAT",
  "volume status -type host FORMAT",
  "volume status -type host FORMAT VOLUME",
])("every field of %s prints as with Nomad's CLI", async (command) => {
  const json = await nomad(argumentsOf(command, command.startsWith("var ") ? ["-out=json"] : ["-json"]));
  const actions = actionsFor(JSON.parse(json), "$").filter((action) => !NOT_COMPARED.test(action));

  await expectSameOutput(command, actions.join("\n"));
});
