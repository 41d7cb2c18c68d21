// A real nginx in front of an agent, as in a company: with a password, a path prefix and an idle timeout.
import { hash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@steppe/log/internal";
import { Process } from "../support/process.ts";

/** nginx closes a connection on which the agent has sent nothing for this long. */
export const IDLE_TIMEOUT_MS = 15_000;
export const PREFIX = "/teams/nomad";
/** The password has characters that a URL must escape. */
export const LOGIN = { username: "operator", password: "p@ss:wörd/1" } as const;

export interface Nginx extends AsyncDisposable {
  /** With the prefix, and without the password. */
  readonly url: string;
  /** With the prefix and the password. */
  readonly address: string;
}

/** `agent` has the `NOMAD_*` variables that reach the agent. nginx itself serves plain HTTP. */
export async function startNginx(agent: Readonly<Record<string, string>>): Promise<Nginx> {
  const folder = mkdtempSync(join(tmpdir(), "steppe-nginx-"));
  const port = await freePort();
  const { NOMAD_ADDR, NOMAD_CLIENT_CERT: cert, NOMAD_CLIENT_KEY: key } = agent;
  writeFileSync(join(folder, "passwords"), `${LOGIN.username}:{SHA}${hash("sha1", LOGIN.password, "base64")}\n`);
  writeFileSync(
    join(folder, "nginx.conf"),
    `daemon off;
    master_process off;
    pid nginx.pid;
    error_log stderr notice;
    events {}
    http {
      access_log off;
      ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((it) => `${it}_temp_path ${it};`).join(" ")}
      map $http_upgrade $upgrading { default upgrade; "" close; }
      server {
        listen 127.0.0.1:${port};
        location ${PREFIX}/ {
          auth_basic "agents";
          auth_basic_user_file passwords;
          proxy_pass ${NOMAD_ADDR}/;
          ${cert ? `proxy_ssl_certificate ${cert}; proxy_ssl_certificate_key ${key};` : ""}
          proxy_read_timeout ${IDLE_TIMEOUT_MS}ms;
          proxy_buffering off;
          proxy_http_version 1.1;
          proxy_set_header Host $http_host;
          proxy_set_header Upgrade $http_upgrade;
          proxy_set_header Connection $upgrading;
        }
      }
    }`,
  );
  const nginx = new Process("nginx", "/usr/sbin/nginx", ["-e", "stderr", "-p", folder, "-c", "nginx.conf"]);
  // It listens before it logs its version.
  await nginx.line(({ msg }) => msg.includes("nginx/"));
  const place = `127.0.0.1:${port}${PREFIX}`;
  return {
    url: `http://${place}`,
    address: `http://${LOGIN.username}:${encodeURIComponent(LOGIN.password)}@${place}`,
    [Symbol.asyncDispose]: () => nginx.kill().then(() => rmSync(folder, { recursive: true })),
  };
}
