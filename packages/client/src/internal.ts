// For tests of this and other packages.

export { fetchArtifact } from "./artifacts/fetch-artifact.ts";
export { fetchApart } from "./artifacts/run-fetch.ts";
export { probeNetwork } from "./checks/probe.ts";
export { ConsulApi } from "./consul/consul-api.ts";
export { ConsulRegistry } from "./consul/registry.ts";
export { DockerDriver } from "./drivers/docker/docker-driver.ts";
export { Engine } from "./drivers/docker/engine.ts";
export { compileDockerOptions } from "./drivers/docker/plugin-options.ts";
export { pullImage } from "./drivers/docker/pull.ts";
export type { ExecProcess, TaskContext, TaskHandle } from "./drivers/driver.ts";
export { watchNeighbours } from "./fingerprint/neighbours.ts";
export type { RunningTask } from "./task/prestart.ts";
export { Answers } from "./template/answers.ts";
export { startConsulDouble } from "./testing/consul-double.ts";
export { contextOf, seededRandom, silent, startRequest } from "./testing/fixtures.ts";
export { type AgentDouble, createServerDouble, type ServerDouble } from "./testing/server-double.ts";
export { createStepClock, type StepClock, settle } from "./testing/step-clock.ts";
export { startVaultDouble } from "./testing/vault-double.ts";
export { VaultApi } from "./vault/vault-api.ts";
export { VaultStep } from "./vault/vault-step.ts";
