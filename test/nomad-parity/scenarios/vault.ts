// Secrets, certificates and leases of a real Vault.
import { X509Certificate } from "node:crypto";
import { mountAuthority, TASK_ROLE } from "../../integrations/real-programs.ts";
import { jobFile, NO_RETRY, STDOUT, templateBlock } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";
import { observeRendered } from "./templates.ts";

export const scenarios: Scenarios = {
  async "vault-paths"(s) {
    const { vault } = s.system;
    for (const n of ["one", "two"]) await vault.api("PUT", "secret/data/paths/a", { data: { n } });
    const bound_claims = { vault_role: "bound", "/extra_claims/workload": `app:g:main:default:bound:\${other}` };
    await vault.api("PUT", "auth/jwt-nomad/role/bound", { ...TASK_ROLE, bound_claims });
    const expressions = [
      '(secret "secret/paths/a").Data.data.n',
      '(secret "secret/data/paths/a?version=1").Data.data.n',
      '(secret "secret/metadata/paths/a").Data.current_version',
      'secrets "secret/metadata/paths"',
      'secrets "secret/metadata/empty"',
      '{{ with secret "auth/token/create" "ttl=1h" }}{{ .Auth.ClientToken | regexMatch "^hvs" }}{{ end }}',
    ];
    await observeRendered(s, expressions, 'vault { role = "bound" }');
  },

  async "vault-denied"(s) {
    const task = `vault {}\n${templateBlock("local/out", '{{ secret "secret/data/denied" }}')}`;
    await s.register(jobFile({ type: "batch", group: NO_RETRY, task }));
    s.observe("status", (await s.ended("app")).ClientStatus);
  },

  /** Both systems renew in the last tenth or so of the TTL, which must outlast a stall of the machine. */
  async "vault-certificates"(s) {
    await mountAuthority(s.system.vault, "pki");
    const issued = (name: string, ttl: string) => `"pki/issue/any" "common_name=${name}" "ttl=${ttl}"`;
    const task = [
      "vault {}\n",
      templateBlock("local/long", `{{ with secret ${issued("long", "72h")} }}{{ .Data.certificate }}{{ end }}`),
      templateBlock(
        "local/short",
        `{{ with secret ${issued("short", "90s")} }}{{ .Data.certificate }}{{ end }}`,
        'change_mode = "noop"',
      ),
      templateBlock("local/own", `{{ with pkiCert ${issued("own", "72h")} }}{{ .Cert }}{{ .Key }}{{ end }}`),
    ].join("");
    const script =
      "cp local/short first; while cmp -s first local/short; do sleep 0.2; done; echo renewed; exec sleep 600";
    await s.register(jobFile({ task, script }));
    const [{ ID }] = await s.allocations({ running: 1 });
    await s.file(ID, STDOUT, "renewed");
    const [first, second] = await Promise.all(
      ["first", "local/short"].map(async (it) => new X509Certificate(await s.file(ID, `main/${it}`, "END"))),
    );
    s.observe("renewed before it expired", Number(second?.validFromDate) <= Number(first?.validToDate));
    s.observe("pkiCert", (await s.file(ID, "main/local/own")).match(/BEGIN [A-Z ]+/g));
    s.observe("restarts", (await s.api("GET", `/v1/allocation/${ID}`)).TaskStates.main.Restarts);
  },

  /** Vault revokes a lease together with the token that it was issued to. */
  async "vault-new-token"(s) {
    const { vault } = s.system;
    await mountAuthority(vault, "leased");
    await vault.api("PUT", "leased/roles/any", { allow_any_name: true, key_type: "ec", generate_lease: true });
    await vault.api("PUT", "auth/jwt-nomad/role/brief", { ...TASK_ROLE, token_ttl: "6s", token_max_ttl: "6s" });
    const data = '{{ with secret "leased/issue/any" "common_name=a" "ttl=1h" }}{{ .LeaseID }}{{ end }}';
    const task = `vault {\nrole = "brief"\nchange_mode = "noop"\n}\n${templateBlock("local/lease", data, 'change_mode = "noop"')}`;
    const script =
      "cp local/lease first; while cmp -s first local/lease; do sleep 0.2; done; echo replaced; exec sleep 600";
    await s.register(jobFile({ task, script }));
    const [{ ID }] = await s.allocations({ running: 1 });
    s.observe("output", await s.file(ID, STDOUT));
  },
};
