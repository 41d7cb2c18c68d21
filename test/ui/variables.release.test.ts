// The form of a variable that is replicated or locked.
import { expect, test } from "vitest";
import { button, field, prod, stage, useProdInEu } from "./prod-in-eu.ts";

useProdInEu();

const open = (path: string) => stage.open("us", `#/variables/${path}?region=us&namespace=prod`);
const inUs = () => prod().with({ region: "us" });

test("a save says which region lacks the change, until that has it", async () => {
  await inUs().call("PUT /v1/var/{id}", { id: "both", body: { Items: { key: "a" }, Regions: ["us", "eu"] } });
  const page = await open("both");
  await field(page, "Value 1").fill("b");
  await stage.cluster.apply("cut eu");
  await button(page, "Save in eu and us, namespace prod").click();
  await button(page, "Discard draft").waitFor({ state: "detached" });
  const warning = page.getByText('region "eu" has not confirmed the change');
  await warning.waitFor();
  await stage.cluster.apply("heal");
  await warning.waitFor({ state: "detached" });
  expect(await prod().call("GET /v1/var/{id}", { id: "both" })).toMatchObject({ Items: { key: "b" } });
});

test("a save that takes a variable out of a region asks first", async () => {
  await inUs().call("PUT /v1/var/{id}", { id: "leaving", body: { Items: { key: "a" }, Regions: ["us", "eu"] } });
  const page = await open("leaving");
  await button(page, "Add item").click();
  await field(page, "Key 2").fill("steppe_regions");
  await field(page, "Value 2").fill("us");
  await button(page, "Save in us, namespace prod").click();
  expect(await page.locator("legend").textContent()).toBe("This deletes leaving in eu, namespace prod. Save it?");
});

test("a locked variable says so, and offers no write", async () => {
  const body = { Items: { key: "a" }, Lock: { TTL: "1h" } };
  await stage.cluster.region("us").request("PUT", "/v1/var/locked?namespace=prod&lock-acquire", body);
  const page = await open("locked");
  await page.getByText("This variable is locked.").waitFor();
  for (const name of ["Save in us, namespace prod", "Delete"]) expect(await button(page, name).isDisabled()).toBe(true);
});
