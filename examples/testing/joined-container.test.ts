// Your own container in one region of a cluster, with testcontainers. It needs Docker. Copy this file into a project
// that has Steppe (docs/start/install.md), and run:
//   npm install --save-dev testcontainers@11 vitest@4 && npx vitest run
// These versions run on Node 20; later ones need a later Node.
import { SteppeContainer, until } from "steppe/testing";
import { GenericContainer, Wait } from "testcontainers";
import { expect, test } from "vitest";

test("a client in a partitioned eu keeps working there, and reaches us again afterwards", async () => {
  await using steppe = await new SteppeContainer().withRegions("us", "eu").withEmbeddedLog().withClients(0).start();
  const cluster = steppe.getCluster();
  await cluster.region("us").request("PUT", "/v1/var/greeting", { Items: { text: "howdy" } });

  // Use your service's image here. This one, which the cluster has built, has a CLI that reads NOMAD_ADDR.
  const image = new GenericContainer("steppe:dev")
    .withEntrypoint(["sleep", "3600"])
    .withWaitStrategy(Wait.forSuccessfulCommand("steppe var list"));
  await using client = await steppe.join("eu", image).start();
  const run = (command: string) => client.exec(command.split(" "));
  const readUs = () => run("steppe var get -region us -item text greeting");
  const askUsDirectly = (seconds: number) =>
    run(`timeout ${seconds} steppe var get -address ${steppe.getInternalUrl("us")} -region us greeting`);
  expect((await readUs()).stdout).toContain("howdy");

  await cluster.partition("eu");
  expect((await askUsDirectly(3)).exitCode).not.toBe(0);
  await until("requests for us are rejected", async () => (await readUs()).stderr.includes("No path to region"));
  expect(await run("steppe var put greeting text=bonjour")).toMatchObject({ exitCode: 0 });
  expect((await run("steppe var get -item text greeting")).stdout).toContain("bonjour");

  await cluster.heal();
  expect((await askUsDirectly(60)).stdout).toContain("howdy");
  await until("eu reaches us again", async () => (await readUs()).stdout.includes("howdy"));
  const written = await until("us reaches eu again", async () => {
    const response = await fetch(`${steppe.getUrl("us")}/v1/var/greeting?region=eu`);
    return response.ok && (await response.json());
  });
  expect(written).toMatchObject({ Items: { text: "bonjour" } });
}, 600_000);
