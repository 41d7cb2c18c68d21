import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import type { AclToken } from "@steppe/api-client";
import { type Api, apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { print } from "../../output/print.ts";
import { printToken } from "../acl/token.ts";

export const METHOD_FLAGS = {
  method: flag.text("NAME", "Name of the auth method. Default: the default auth method."),
  "login-token": flag.text(
    "TOKEN",
    "JWT to log in with. Required unless the auth method is of type OIDC, which uses a browser.",
  ),
  "oidc-callback-addr": flag.text(
    "HOST:PORT",
    "Address on which to listen for the OIDC callback. Default: localhost:4649.",
  ),
  type: flag.text("TYPE", "Accepted for compatibility with Nomad; the auth method determines the type."),
  ...FORMAT_FLAGS,
};

export const withAuthMethod = apiCommand({
  usage: "login [options]",
  description: "Logs in with an auth method, and prints the ACL token that it issues.",
  flags: METHOD_FLAGS,
  async run({ api, flags }) {
    const methods = await api.call("GET /v1/acl/auth-methods");
    const method = methods.find(({ Name, Default }) => (flags.method === undefined ? Default : Name === flags.method));
    if (method === undefined) {
      throw new UsageError(
        flags.method === undefined
          ? "-method is required, because there is no default auth method"
          : `auth method "${flags.method}" not found`,
      );
    }
    const { Name: AuthMethodName, Type } = method;
    const LoginToken = flags["login-token"];
    if (Type !== "OIDC" && LoginToken === undefined)
      throw new UsageError(`-login-token is required for the ${Type} auth method "${AuthMethodName}"`);
    const token =
      Type === "OIDC"
        ? await byBrowser(api, AuthMethodName, flags["oidc-callback-addr"] ?? "localhost:4649")
        : await api.call("PUT /v1/acl/login", { body: { AuthMethodName, LoginToken: LoginToken ?? "" } });
    if (await printFormatted(flags, token, "AclToken")) return 0;
    print(`Successfully logged in via ${Type} and ${AuthMethodName}\n`);
    printToken(token);
    return 0;
  },
});

/** Runs an OIDC login. The provider redirects the browser to this command, with a code that the servers redeem. */
async function byBrowser(api: Api, AuthMethodName: string, address: string): Promise<AclToken> {
  const place = URL.parse(`http://${address}`);
  if (place === null) throw new UsageError(`-oidc-callback-addr must have the form HOST:PORT, got "${address}"`);
  const RedirectURI = `http://${address}/oidc/callback`;
  const came = Promise.withResolvers<URLSearchParams>();
  const server = createServer((request, reply) => {
    const url = new URL(request.url ?? "/", RedirectURI);
    if (url.pathname !== "/oidc/callback") return void reply.writeHead(404).end();
    reply.end("You are logged in, and may close this page.\n");
    came.resolve(url.searchParams);
  });
  server.on("error", came.reject).listen(Number(place.port || "80"), place.hostname);
  try {
    const request = { AuthMethodName, RedirectURI, ClientNonce: randomUUID() };
    const { AuthURL } = await api.call("PUT /v1/acl/oidc/auth-url", { body: request });
    process.stderr.write(`To log in, open this URL in a browser on this machine:\n\n${AuthURL}\n\n`);
    const given = await came.promise;
    if (given.has("error")) throw new Error(`${given.get("error")}: ${given.get("error_description") ?? ""}`);
    const [Code, State, Iss] = ["code", "state", "iss"].map((name) => given.get(name) ?? "");
    return await api.call("PUT /v1/acl/oidc/complete-auth", { body: { ...request, Code, State, Iss } });
  } finally {
    server.close();
    server.closeAllConnections();
  }
}
