// The three public images of examples/backend, made of this machine's programs.
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "./engine.ts";
import { buildPostgresImage } from "./postgres-image.ts";
import { buildOnSmallImage } from "./small-image.ts";

/** The variables by which the example takes other images. */
export const BACKEND_IMAGES = {
  NODE_IMAGE: "steppe-test/node-with-pg",
  POSTGRES_IMAGE: "steppe-test/postgres-with-entrypoint",
};
const CURL_IMAGE = "steppe-test/curl";
/** Other tests use this name too, so the image is built once. */
const PLAIN_POSTGRES_IMAGE = "steppe-test/postgres";

const CURL = `mkdir bin; cp -L "$(command -v curl)" bin
cp -L --parents $(ldd bin/curl | grep -o '/[^ ]* (' | tr -d '(' | sort -u) .`;

/** What the official image does with POSTGRES_PASSWORD and /docker-entrypoint-initdb.d. */
const ENTRYPOINT = `if [ ! -d $PGDATA/base ]; then
  echo "$POSTGRES_PASSWORD" | initdb -U postgres -A trust --no-sync --pwfile=/dev/stdin
  echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf
  cat /docker-entrypoint-initdb.d/*.sql | postgres --single postgres
fi
exec postgres -c listen_addresses='*' -c unix_socket_directories=`;

/** Requires `steppe-local/node`. */
export function buildBackendImages(): void {
  const { NODE_IMAGE, POSTGRES_IMAGE } = BACKEND_IMAGES;
  buildOnSmallImage(CURL_IMAGE, CURL, 80);
  buildPostgresImage(PLAIN_POSTGRES_IMAGE);
  build(POSTGRES_IMAGE, (context) => {
    writeFileSync(join(context, "entrypoint"), ENTRYPOINT);
    return `FROM ${PLAIN_POSTGRES_IMAGE}
      COPY entrypoint /
      ENV PGDATA=/var/lib/postgresql/data PGHOST=127.0.0.1
      RUN mkdir -p -m 700 $PGDATA && chown nobody $PGDATA && chmod 755 /var /var/lib /var/lib/postgresql
      USER nobody
      STOPSIGNAL SIGINT
      CMD ["sh", "-e", "/entrypoint"]`;
  });
  // With pg in place, `npm install` has nothing to download.
  build(NODE_IMAGE, (context) => {
    const npm = realpathSync(execFileSync("sh", ["-c", "command -v npm"], { encoding: "utf8" }).trim());
    cpSync(join(npm, "../.."), join(context, "npm"), { recursive: true });
    copyPackage("pg", join(context, "app/node_modules"));
    return `FROM steppe-local/node
      COPY . /
      RUN printf '#!/bin/sh\\nexec node /npm/bin/npm-cli.js --offline "$@"' >/bin/npm && chmod +x /bin/npm`;
  });
}

export function copyBackend(folder: string): void {
  cpSync(join(ROOT, "examples/backend"), folder, { recursive: true });
  const scenario = join(folder, "orders.hcl");
  writeFileSync(scenario, readFileSync(scenario, "utf8").replace("curlimages/curl", CURL_IMAGE));
}

function copyPackage(name: string, into: string): void {
  const folder = join(ROOT, "node_modules", name);
  cpSync(folder, join(into, name), { recursive: true });
  const { dependencies, optionalDependencies } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  for (const it of Object.keys({ ...dependencies, ...optionalDependencies })) copyPackage(it, into);
}

/** `fill` writes the build's context, and returns the Dockerfile. */
function build(image: string, fill: (context: string) => string): void {
  const cwd = mkdtempSync(join(tmpdir(), "steppe-image-"));
  try {
    execFileSync("docker", ["build", "-q", "-t", image, "-f", "-", "."], { cwd, input: fill(cwd), stdio: "pipe" });
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
