import { describe, expect, test } from "vitest";
import { Access } from "./access.ts";
import { parseRules, variableName } from "./rules.ts";

function accessBy(...policies: string[]) {
  return new Access(
    false,
    policies.flatMap((it) => parseRules(it, { strict: true })),
  );
}

const errorOf = (rules: string) => {
  try {
    parseRules(rules, { strict: true });
  } catch (error) {
    return (error as Error).message;
  }
  return "no error";
};

describe("rule precedence", () => {
  test("a rule for the exact name wins over any pattern", () => {
    const access = accessBy('namespace "*" { policy = "deny" }', 'namespace "default" { policy = "read" }');
    expect(access.allows("namespace", "default", "read-job")).toBe(true);
    expect(access.allows("namespace", "other", "read-job")).toBe(false);
  });

  test("the longest matching pattern wins, even if it denies", () => {
    const access = accessBy('namespace "prod-*" { policy = "read" }\nnamespace "prod-api-*" { policy = "deny" }');
    expect(access.allows("namespace", "prod-web", "read-job")).toBe(true);
    expect(access.allows("namespace", "prod-api-x", "read-job")).toBe(false);
  });

  test("among equally long patterns, the last in sort order wins", () => {
    const access = accessBy('namespace "a*" { policy = "deny" }', 'namespace "*b" { policy = "read" }');
    expect(access.allows("namespace", "axb", "read-job")).toBe(false);
  });

  test("policies for one pattern add up their grants, unless one of them denies", () => {
    const read = 'namespace "a" { policy = "read" }';
    expect(
      accessBy(read, 'namespace "a" { capabilities = ["submit-job"] }').allows("namespace", "a", "submit-job"),
    ).toBe(true);
    expect(accessBy(read, 'namespace "a" { policy = "deny" }').allows("namespace", "a", "read-job")).toBe(false);
  });
});

test("variable rules match namespace and path; read implies list, and write does not imply read", () => {
  const access = accessBy(`namespace "team-*" {
    variables {
      path "app/*" { capabilities = ["read"] }
      path "app/secret" { capabilities = ["write"] }
    }
  }`);
  expect(access.allows("variables", variableName("team-a", "app/x"), "list")).toBe(true);
  expect(access.allows("variables", variableName("team-a", "app/secret"), "read")).toBe(false);
  expect(access.allows("variables", variableName("other", "app/x"), "read")).toBe(false);
});

test("a policy in JSON means the same as in HCL", () => {
  const json = `{"namespace": {"default": {"policy": "read", "variables": {"path": {"a/*": {"capabilities": ["write"]}}}}}, "node": {"policy": "read"}}`;
  const access = accessBy(json);
  expect(access.allows("namespace", "default", "read-job")).toBe(true);
  expect(access.allows("variables", variableName("default", "a/b"), "write")).toBe(true);
  expect(access.allows("node", "", "read")).toBe(true);
  expect(access.allows("node", "", "write")).toBe(false);
});

test("several options may share a line, as in the older HCL", () => {
  const access = accessBy('node_pool "gpu*" { policy = "read"  capabilities = ["write"] }');
  expect(access.allows("node_pool", "gpu-1", "write")).toBe(true);
});

test("a management token may do what rules deny", () => {
  const access = new Access(true, parseRules('namespace "*" { policy = "deny" }', { strict: true }));
  expect(access.allows("namespace", "default", "submit-job")).toBe(true);
});

test("a denial names the missing capability, and ends with Permission denied", () => {
  expect(() => accessBy().require("namespace", "web", "submit-job", "register-job")).toThrow(
    'missing submit-job or register-job in namespace "web": Permission denied',
  );
  expect(() => accessBy().require("node", "", "read")).toThrow("missing node:read: Permission denied");
});

test.each([
  ['namespace "default" { policy = "read"', /^Failed to parse ACL Policy: /],
  ["foo {}", /^Invalid policy: foo \{\}/],
  ['agent { policy = "read" }\nfoo "x" {}', /^Invalid or duplicate policy keys: foo$/],
  ['namespace "a" { capabilities = ["x"] }', /^Invalid namespace capability 'x'/],
  ['namespace "a" { policy = "x" }', /^Invalid namespace policy: /],
  ['namespace { policy = "read" }', /^Invalid namespace name/],
  ['node_pool "a b" { policy = "read" }', /^Invalid node pool name/],
  ['agent { policy = "x" }', /^Invalid agent policy: /],
  ['namespace "a" { variables {} }', /^Invalid variable policy: no variable paths in namespace a$/],
  ['namespace "a" { variables { path "/x" { capabilities = ["read"] } } }', /cannot start with a leading '\/'/],
  ['namespace "a" { variables { path "x" { capabilities = ["submit"] } } }', /^Invalid variable capability 'submit'/],
])("an invalid policy is rejected with Nomad's message: %s", (rules, message) => {
  expect(errorOf(rules)).toMatch(message);
});
