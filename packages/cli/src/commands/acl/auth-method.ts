import type { AclAuthMethod, AclAuthMethodConfig } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { type Flags, UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { facts, print, printSection, tableOf } from "../../output/print.ts";
import { parseJson, readInput } from "../../read-input.ts";

const FLAGS = {
  type: flag.text("TYPE", "Type of the auth method: JWT or OIDC."),
  "max-token-ttl": flag.text("DURATION", "Lifetime of the tokens that it issues, such as 1h."),
  "token-locality": flag.text("local|global", "Whether its tokens are valid only in this region, or in all regions."),
  "token-name-format": flag.text(
    "TEXT",
    `Template for the names of its tokens; \${value.x} inserts the mapped claim x.`,
  ),
  default: flag.toggle("Make this the default auth method for logins; -default=false unsets that."),
  config: flag.text("JSON|@FILE|-", "Configuration in JSON, such as signing keys, OIDC settings and claim mappings."),
  ...FORMAT_FLAGS,
};

/** Maps each label in the output to its field in the API. */
const CONFIG_FIELDS = {
  "JWT Validation Public Keys": "JWTValidationPubKeys",
  "JWKS URL": "JWKSURL",
  "OIDC Discovery URL": "OIDCDiscoveryURL",
  "OIDC Client ID": "OIDCClientID",
  "OIDC Client Secret": "OIDCClientSecret",
  "OIDC Enable PKCE": "OIDCEnablePKCE",
  "OIDC Disable UserInfo": "OIDCDisableUserInfo",
  "OIDC Scopes": "OIDCScopes",
  "Bound audiences": "BoundAudiences",
  "Bound issuer": "BoundIssuer",
  "Allowed redirects URIs": "AllowedRedirectURIs",
  "Discovery CA pem": "DiscoveryCaPem",
  "JWKS CA cert": "JWKSCACert",
  "Signing algorithms": "SigningAlgs",
  "Expiration Leeway": "ExpirationLeeway",
  "NotBefore Leeway": "NotBeforeLeeway",
  "ClockSkew Leeway": "ClockSkewLeeway",
  "Claim mappings": "ClaimMappings",
  "List claim mappings": "ListClaimMappings",
} as const satisfies Readonly<Record<string, keyof AclAuthMethodConfig>>;

function printMethod(method: AclAuthMethod): void {
  const about = facts([
    ["Name", method.Name],
    ["Type", method.Type],
    ["Locality", method.TokenLocality],
    ["Max Token TTL", method.MaxTokenTTL],
    ["Token Name Format", method.TokenNameFormat],
    ["Default", method.Default],
    ["Create Index", method.CreateIndex],
    ["Modify Index", method.ModifyIndex],
  ]);
  print(about);
  const { Config: config } = method;
  if (!config) return;
  const rows = Object.entries(CONFIG_FIELDS).map(([label, name]) => [label, configValue(config[name])] as const);
  printSection("Auth Method Config", `\n${facts(rows)}`);
}

/** The API returns null for an empty list. */
function configValue(value: AclAuthMethodConfig[keyof AclAuthMethodConfig] | null): string | boolean {
  if (value === null) return "";
  if (typeof value !== "object") return value;
  if (Array.isArray(value)) return value.join(",");
  const pairs = Object.entries(value).map(([claim, name]) => `{${claim}: ${name}}`);
  return pairs.join("; ");
}

/** Flags that are not given, except -default, are omitted from the request, and keep their stored values. */
async function fieldsOf(flags: Flags<typeof FLAGS>): Promise<object> {
  return {
    Type: flags.type?.toUpperCase(),
    MaxTokenTTL: flags["max-token-ttl"],
    TokenLocality: flags["token-locality"],
    TokenNameFormat: flags["token-name-format"],
    Default: flags.default ?? false,
    Config: flags.config === undefined ? undefined : await parseJson(await configText(flags.config), "-config"),
  };
}

async function configText(given: string): Promise<string> {
  if (given === "-") return await readInput("-");
  return given.startsWith("@") ? await readInput(given.slice(1)) : given;
}

export const create = apiCommand({
  usage: "acl auth-method create [options]",
  description: "Creates an auth method, which exchanges an identity from a JWT or OIDC provider for an ACL token.",
  flags: { name: flag.text("NAME", "Name of the auth method. Required."), ...FLAGS },
  async run({ api, flags }) {
    if (flags.name === undefined) throw new UsageError("-name is required");
    const body = { Name: flags.name, ...(await fieldsOf(flags)) };
    const method = await api.call("PUT /v1/acl/auth-method", { body });
    if (!(await printFormatted(flags, method, "AclAuthMethod"))) printMethod(method);
    return 0;
  },
});

export const update = apiCommand({
  usage: "acl auth-method update [options] METHOD",
  description: "Updates an auth method. Fields that are not specified keep their values.",
  flags: FLAGS,
  async run({ api, flags, names: [Name] }) {
    if (Name === undefined) throw new UsageError("METHOD is required");
    const before = await api.call("GET /v1/acl/auth-method/{id}", { id: Name });
    const fields = await fieldsOf({ ...flags, default: flags.default ?? before.Default });
    const method = await api.call("PUT /v1/acl/auth-method/{id}", { id: Name, body: { Name, ...fields } });
    if (!(await printFormatted(flags, method, "AclAuthMethod"))) printMethod(method);
    return 0;
  },
});

export const list = apiCommand({
  usage: "acl auth-method list [options]",
  description: "Lists auth methods. Requires no token.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const methods = await api.call("GET /v1/acl/auth-methods");
    if (await printFormatted(flags, methods, "AclAuthMethodListStub")) return 0;
    const listed = tableOf(methods, [
      ["Name", (it) => it.Name],
      ["Type", (it) => it.Type],
      ["Default", (it) => it.Default],
    ]);
    print(methods.length === 0 ? "No ACL auth methods found" : listed);
    return 0;
  },
});

export const info = apiCommand({
  usage: "acl auth-method info [options] METHOD",
  description: "Shows an auth method, with its client secret redacted.",
  flags: FORMAT_FLAGS,
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("METHOD is required");
    const method = await api.call("GET /v1/acl/auth-method/{id}", { id: name });
    if (!(await printFormatted(flags, method, "AclAuthMethod"))) printMethod(method);
    return 0;
  },
});

export const remove = apiCommand({
  usage: "acl auth-method delete [options] METHOD",
  description: "Deletes an auth method. Tokens that it issued remain valid until they expire.",
  flags: {},
  async run({ api, names: [name] }) {
    if (name === undefined) throw new UsageError("METHOD is required");
    await api.call("DELETE /v1/acl/auth-method/{id}", { id: name });
    print(`ACL auth method ${name} successfully deleted`);
    return 0;
  },
});
