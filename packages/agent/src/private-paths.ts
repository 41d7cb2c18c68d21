import { resolve } from "node:path";
import { stateFolder } from "@steppe/runtime/user-folders";
import type { AgentConfig } from "./config/index.ts";

type Login = { readonly auth?: { readonly config?: string }; readonly tls?: { readonly key?: string } };

/** The files and directories that hold the agent's configuration, keys and data. */
export function privatePaths(config: AgentConfig, env: NodeJS.ProcessEnv): string[] {
  const { client, nats } = config;
  const engines: readonly Login[] = Object.values(client.drivers.driverOptions);
  return [
    ...config.configFiles,
    config.dataDir,
    client.stateDir,
    client.allocDir,
    client.forTasks.volumeFolders?.volumesDir,
    stateFolder(),
    config.tls?.keyFile,
    config.consul?.tls.key,
    config.vault?.tls.key,
    nats?.tls?.keyFile,
    nats?.auth.kind === "credentials" && nats.auth.file,
    ...engines.flatMap(({ auth, tls }) => [auth?.config, tls?.key]),
    env.DOCKER_CERT_PATH && `${env.DOCKER_CERT_PATH}/key.pem`,
    env.OTEL_EXPORTER_OTLP_CLIENT_KEY,
    env.OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY,
  ].flatMap((path) => (path ? resolve(path) : []));
}
