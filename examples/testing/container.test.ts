// A region in one container, for tests that only need the API. Copy this file into a project that has Steppe
// (docs/start/install.md). The image is in no registry, so build it first:
//   docker build -t steppe:dev -f node_modules/steppe/deploy/Dockerfile node_modules/steppe
//   npm install --save-dev testcontainers@11 vitest@4 && npx vitest run
// These versions run on Node 20; later ones need a later Node.
import { GenericContainer, Wait } from "testcontainers";
import { expect, onTestFinished, test } from "vitest";

/** Docker publishes ports on all interfaces by default, and whoever reaches this agent can run commands in it. */
class LoopbackContainer extends GenericContainer {
  withLoopbackPort(port: number): this {
    this.withExposedPorts(port);
    this.hostConfig.PortBindings[`${port}/tcp`] = [{ HostIp: "127.0.0.1", HostPort: "0" }];
    return this;
  }
}

test("a job is registered in a container of its own", async () => {
  const container = await new LoopbackContainer("steppe:dev")
    .withCommand(["agent", "-dev", "-bind", "0.0.0.0", "-insecure"])
    .withLoopbackPort(4646)
    .withWaitStrategy(Wait.forLogMessage("agent started"))
    .start();
  onTestFinished(async () => {
    await container.stop();
  });
  // Not getHost(): inside a development container, that is the bridge's address, where the port is not published.
  const url = `http://127.0.0.1:${container.getMappedPort(4646)}`;

  const job = {
    ID: "hello",
    TaskGroups: [{ Name: "hello", Count: 0, Tasks: [{ Name: "hello", Driver: "raw_exec" }] }],
  };
  const registered = await fetch(`${url}/v1/job/hello`, { method: "PUT", body: JSON.stringify({ Job: job }) });

  expect(await registered.json()).toMatchObject({ JobModifyIndex: expect.any(Number) });
}, 600_000);
