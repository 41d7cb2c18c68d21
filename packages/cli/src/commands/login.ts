import { rmSync } from "node:fs";
import { AGENT_FLAGS } from "../api/connection.ts";
import { describeLogin, ownLoginFiles, requireLogin } from "../api/login.ts";
import { command } from "../command.ts";
import { readArguments, UsageError } from "../command-line.ts";
import { flag, section } from "../flag.ts";
import { JOIN_TOKEN_FLAGS, readJoinToken } from "../join-token-input.ts";
import { print } from "../output/print.ts";
import { METHOD_FLAGS, withAuthMethod } from "./login/auth-method.ts";
import { warnOfVariables, withToken } from "./login/operator-token.ts";

const OWN_FLAGS = {
  "token-file": JOIN_TOKEN_FLAGS["token-file"],
  resume: flag.switch("Use the saved login again, after `cluster up` or `agent -dev` has paused it."),
};

export const login = command({
  usage: "login [options] TOKEN\nlogin -resume\nlogin [options]",
  description: `With an operator's TOKEN, which "steppe init" prints, saves a login that all commands then use. If the token's
  servers are gone, -address HOST[:PORT] names the gRPC port of another. Without a token, logs in with an auth method,
  and only prints the ACL token that it issues.`,
  flags: { ...OWN_FLAGS, ...section("Auth method options", METHOD_FLAGS), ...AGENT_FLAGS },
  async run({ flags, names, args }) {
    const isExplicit = names.length > 0 || flags["token-file"] !== undefined;
    if (flags.resume) return resume(isExplicit);
    const [, others] = readArguments(args, { ...OWN_FLAGS, ...JOIN_TOKEN_FLAGS }, { keepUnknown: true });
    const isForMethod = others.length > names.length;
    if (isForMethod && isExplicit) throw new UsageError("with a token, the only options are -token-file and -address");
    const token = isForMethod ? undefined : await readJoinToken(flags, names);
    return token === undefined ? await withAuthMethod.run(args) : await withToken(token);
  },
});

function resume(hasToken: boolean): number {
  if (hasToken) throw new UsageError("-resume takes no token");
  const saved = requireLogin();
  rmSync(ownLoginFiles().paused, { force: true });
  print(`Commands go to ${describeLogin(saved)} again.`);
  warnOfVariables(saved);
  return 0;
}
