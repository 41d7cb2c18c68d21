// The UI's forms and actions store what was typed, once, in the place that they name.
import type { JobInput } from "@steppe/api-client";
import { eventually, until } from "@steppe/runtime/internal";
import fc from "fast-check";
import type { Page } from "playwright-core";
import { describe, expect, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";
import { seriousViolations } from "./accessibility.ts";
import { alert, button, clickAndHold, field, prod, stage, useProdInEu } from "./prod-in-eu.ts";

useProdInEu();

const SAVE = "Save in eu, namespace prod";
const RUN = "Run in eu, namespace prod";

const heading = (page: Page, name: string) => page.getByRole("heading", { name, exact: true }).waitFor();

async function everywhere(route: "GET /v1/jobs" | "GET /v1/vars", prefix: string): Promise<string[]> {
  const rows = await prod().call(route, { region: "*", namespace: "*", query: { prefix } });
  return rows.map(({ Region, Namespace }) => `${Region} ${Namespace}`);
}

describe("a variable", () => {
  const put = (id: string, Items: Record<string, string>) => prod().call("PUT /v1/var/{id}", { id, body: { Items } });
  const itemsOf = async (id: string) => ({ ...(await prod().call("GET /v1/var/{id}", { id })).Items });
  const open = (path: string) => stage.open("us", `#/variables/${path}?region=eu&namespace=prod`);
  const save = async (page: Page) => {
    await button(page, SAVE).click();
    await heading(page, "Variables");
  };

  const AWKWARD = [
    "\n",
    "\n",
    " ",
    "\t",
    '"',
    "\\",
    `\${a}`,
    "<b>",
    "\u00a0",
    "\u2028",
    "\ufeff",
    "ж",
    "שׁ",
    "漢",
    "👩‍🔬",
  ];
  const texts = (...more: string[]) =>
    fc.string({ unit: fc.oneof(fc.constantFrom(...AWKWARD, ...more), fc.string({ unit: "grapheme", maxLength: 2 })) });

  test("keeps any value that is typed into its form", async () => {
    const certificate = "-----BEGIN CERTIFICATE-----\nMIIB\nAQAB\n-----END CERTIFICATE-----\n";
    const pairs = fc.sample(fc.tuple(texts(), texts()), 12);
    const typed = new Map([["__proto__", certificate], ...pairs.filter(([key]) => key !== "")]);
    const page = await stage.open("us", "#/variables?new=yes");
    await page.getByRole("combobox", { name: "Region" }).selectOption("eu");
    await page.getByRole("combobox", { name: "Namespace" }).selectOption("prod");
    await page.getByLabel("Path").fill("typed//x/");
    for (const [key, value] of typed) {
      await button(page, "Add item").click();
      await page.keyboard.insertText(key);
      await page.keyboard.press("Tab");
      await page.keyboard.insertText(value);
    }
    await page.getByRole("link", { name: "Variables", exact: true }).click();
    await page.getByRole("link", { name: "New variable" }).click();
    await save(page);
    expect(new Map(Object.entries(await itemsOf("typed//x/")))).toEqual(typed);
    expect(await everywhere("GET /v1/vars", "typed")).toEqual(["eu prod"]);
    await page.getByRole("link", { name: "typed//x/" }).click();
    await field(page, `Value ${typed.size}`).waitFor();
  });

  test("keeps any stored value through an edit", async () => {
    const values = fc.sample(texts("\r\n", "\r\n", "\r", "\0", "\x1b"), 20);
    const stored = new Map(values.map((value, n) => [n === 0 ? "" : `key\r\n${n}`, value]));
    await put("edited", Object.fromEntries(stored));
    const page = await open("edited");
    await field(page, "Value 1").focus();
    for (const _ of stored) {
      await page.keyboard.press("ControlOrMeta+End");
      await page.keyboard.type("x");
      for (let stop = 0; stop < 3; stop++) await page.keyboard.press("Tab");
    }
    await save(page);
    expect(await itemsOf("edited")).toEqual(Object.fromEntries([...stored].map(([key, it]) => [key, `${it}x`])));
  });

  test("is refused if its form has what cannot be stored", async () => {
    const page = await stage.open("us", "#/variables?new=yes&region=eu&namespace=prod");
    const refusal = async () => {
      await button(page, SAVE).click();
      return await alert(page);
    };
    await page.getByLabel("Path").fill("refused/../elsewhere");
    expect(await refusal()).toBe("A variable needs at least one item.");
    await field(page, "Value 1").fill("first");
    expect(await refusal()).toBe("Value 1 has no key.");
    await field(page, "Key 1").fill("dup");
    await button(page, "Add item").click();
    await field(page, "Key 2").fill("dup");
    expect(await refusal()).toBe('The key "dup" is used twice.');
    await button(page, "Remove item 2").dblclick();
    expect(await refusal()).toBe('invalid path "refused/../elsewhere"');
    expect(await everywhere("GET /v1/vars", "elsewhere")).toEqual([]);
  });

  test("keeps its draft through a step back, a reload, a conflict and its deletion", async () => {
    await put("db", { host: "a", password: "first" });
    const page = await open("db");
    await field(page, "Value 1").fill("mi");
    await page.keyboard.press("ControlOrMeta+k");
    await page.getByRole("searchbox").press("Escape");
    await page.locator("input[type=search]").waitFor({ state: "detached" });
    await page.keyboard.type("ne");
    await page.getByRole("link", { name: "Jobs", exact: true }).click();
    await page.goBack();
    await page.reload();
    expect(await field(page, "Value 1").inputValue()).toBe("mine");

    const release = await clickAndHold(page, SAVE, /\/v1\/var\/db.*cas=/);
    await put("db", { host: "a", password: "second" });
    await release();
    expect(await alert(page)).toBe("Nothing was written: db has just changed.");
    await page.getByText("Someone else has changed password since you began your draft.").waitFor();
    expect(await seriousViolations(page)).toEqual([]);
    await button(page, "Merge into my draft").click();

    await prod().call("DELETE /v1/var/{id}", { id: "db" });
    await page.getByText("This variable has been deleted. Saving your draft creates it again.").waitFor();
    await save(page);
    expect(await itemsOf("db")).toEqual({ host: "mine", password: "second" });
  });

  test("keeps what is typed while it is being saved", async () => {
    await put("slow", { key: "a" });
    const page = await open("slow");
    await field(page, "Value 1").fill("sent");
    const release = await clickAndHold(page, SAVE, /\/v1\/var\/slow.*cas=/);
    await field(page, "Value 1").fill("late");
    await release();
    await page.getByText("Done, without what you have typed since.").waitFor();
    expect([await itemsOf("slow"), await field(page, "Value 1").inputValue()]).toEqual([{ key: "sent" }, "late"]);
  });

  test("is not deleted if it has changed, and the refusal does not show its values", async () => {
    await put("kept", { password: "first" });
    const page = await open("kept");
    await button(page, "Delete").click();
    await page.getByText("Delete kept in eu, namespace prod?").waitFor();
    const release = await clickAndHold(page, "Yes", /\/v1\/var\/kept.*cas=/);
    await put("kept", { password: "second" });
    await release();
    expect(await alert(page)).toBe("Nothing was written: kept has just changed.");
  });
});

describe("a job", () => {
  const file = (id: string, top = "", count = 1) => `job "${id}" {
  ${top}
  group "group" {
    count = ${count}
    update { min_healthy_time = "1ms" }
    task "task" {
      driver = "mock_driver"
      config { run_for = "1h" }
      resources {
        cpu = 20
        memory = 20
      }
    }
  }
}`;
  const jobOf = (id: string) => prod().call("GET /v1/job/{id}", { id });
  const editor = (page: Page) => page.locator(".cm-content");
  const open = (id: string, tab = "") => stage.open("us", `#/jobs/${id}@prod${tab}?region=eu`);

  async function submit(Source: string, VariableFlags = {}): Promise<void> {
    const Job = await prod().call("PUT /v1/jobs/parse", { body: { JobHCL: Source, VariableFlags } });
    await prod().deploy(Job, { register: { Submission: { Source, Format: "hcl2", VariableFlags } } });
  }

  async function type(page: Page, source: string): Promise<void> {
    await editor(page).click();
    await page.keyboard.press("ControlOrMeta+A");
    await page.keyboard.insertText(source);
  }

  async function planAndRun(page: Page): Promise<void> {
    await button(page, "Plan").click();
    await button(page, RUN).click();
    await page.getByRole("region", { name: "Job details" }).waitFor();
  }

  test("is edited in its own place, with its variables, line breaks and scaled count, while others change it", async () => {
    const variables = 'variable "text" {}\nvariable "list" { type = list(string) }\n';
    const top = 'region = "global"\nmeta = { text = var.text, last = var.list[1] }';
    const source = `${variables}${file("edited", top)}`.replaceAll("\n", "\r\n");
    await submit(source, { text: `\${no} \\n`, list: '["a", "b"]' });
    const page = await open("edited", "/definition");
    await editor(page).click();
    await page.keyboard.press("ControlOrMeta+End");
    await page.keyboard.type("\n# typed");
    await prod().scale("edited", "group", 2);
    await page.getByText("The job has changed since you began your draft").waitFor();
    await page.getByText("group was scaled from 1 to 2").waitFor();
    await page.keyboard.type(" on");
    await page.getByRole("link", { name: "overview" }).click();
    await page.goBack();
    const list = (await field(page, "Key 1").inputValue()) === "list" ? 1 : 2;
    await field(page, `Value ${list}`).fill('["a", "c"]');
    await planAndRun(page);

    expect(await everywhere("GET /v1/jobs", "edited")).toEqual(["eu prod"]);
    const { Version, Meta, TaskGroups } = await jobOf("edited");
    expect([Version, Meta, TaskGroups?.[0]?.Count]).toEqual([2, { text: `\${no} \\n`, last: "c" }, 2]);
    const { Source } = await prod().call("GET /v1/job/{id}/submission", { id: "edited", query: { version: 2 } });
    expect(Source).toBe(`${source}\r\n# typed on`);
  });

  test("goes where its file says, and only as it was planned", async () => {
    const top = 'region = "eu"\nnamespace = "prod"';
    const page = await stage.open("us", "#/jobs/run");
    await type(page, '{"Job":null}');
    await button(page, "Plan").click();
    expect(await alert(page)).toContain('The JSON has no job with an "ID".');

    await type(page, file("placed", top, 1));
    const release = await clickAndHold(page, "Plan", /\/plan/);
    await type(page, file("placed", top, 0));
    await release();
    await page.locator("[aria-busy=true]").waitFor({ state: "detached" });
    expect(await button(page, RUN).count()).toBe(0);

    await button(page, "Plan").click();
    await page.getByText("That takes precedence over your choice of us, namespace default.").waitFor();
    await submit(file("placed", "priority = 10", 0));
    await button(page, RUN).click();
    expect(await alert(page)).toBe("Nothing was run: the job has changed since this plan. Plan it again.");
    await planAndRun(page);
    expect(await everywhere("GET /v1/jobs", "placed")).toEqual(["eu prod"]);
    expect(await jobOf("placed")).toMatchObject({ Priority: 50, TaskGroups: [{ Count: 0 }] });
  });

  test("is dispatched once by double clicks, with what was typed, and says so", async () => {
    const job = { ParameterizedJob: { MetaRequired: ["note"], Payload: "required" } };
    await prod().deploy(mockTaskJob("report", { type: "batch", config: { run_for: "1ms" }, job }) as JobInput);
    const page = await open("report");
    await page.getByLabel("note").fill(" two\nlines ");
    await page.getByLabel("Payload").fill("ж\n");
    await button(page, "Dispatch").dblclick();
    await page.getByText("Launch a child of report in eu, namespace prod?").waitFor();
    await button(page, "Yes").dblclick();
    const id = await page.getByRole("status").getByRole("link").textContent();
    expect(await everywhere("GET /v1/jobs", "report/")).toEqual(["eu prod"]);
    expect(await jobOf(id ?? "")).toMatchObject({ Meta: { note: " two\nlines " }, Payload: btoa("\xd0\xb6\n") });
  });

  test("is scaled to a typed count, found by an allocation's ID, stopped and purged, by keyboard", async () => {
    await prod().deploy(mockTaskJob("web", { group: { Update: { MinHealthyTime: 1e6 } } }) as JobInput);
    const page = await open("web");
    const other = await open("web", "/versions");
    const act = async (name: string, question: string) => {
      await button(page, name).press("Enter");
      await page.getByText(`${question} in eu, namespace prod?`).waitFor();
      await page.keyboard.press("Enter");
    };
    await page.getByText("successful", { exact: true }).waitFor();
    await field(page, "Count of group").fill("3");
    await act("Scale group", "Scale group from 1 to 3");
    await page.getByText("3/3").waitFor();
    await page.locator("td :focus").waitFor();

    const [allocation] = await prod().call("GET /v1/job/{id}/allocations", { id: "web" });
    await page.keyboard.press("ControlOrMeta+k");
    await page.getByRole("searchbox").fill(allocation?.ID.slice(0, 8) ?? "");
    await page.keyboard.press("Enter");
    await heading(page, allocation?.Name ?? "");
    await page.goBack();
    await heading(page, "web");

    await act("Stop", "Stop web");
    await act("Purge", "Purge web and all its versions");
    for (const tab of [page, other]) {
      await tab.getByText("web has been purged in eu, namespace prod.").waitFor();
      expect(await tab.locator("main").getByRole("button").count()).toBe(0);
    }
  });
});

test("a user signs in, changes the token and signs out, in all tabs at once", async () => {
  await prod().call("PUT /v1/var/{id}", { id: "secret", body: { Items: { key: "value" } } });
  const Rules = 'namespace "prod" { policy = "read" }';
  const { api, http } = stage.cluster.region("us");
  await api.call("PUT /v1/acl/policy/{id}", { id: "reader", body: { Name: "reader", Rules } });
  const body = { Name: "reader", Type: "client", Policies: ["reader"], Global: true } as const;
  const reader = await api.call("PUT /v1/acl/token", { body });
  await until("eu knows it", () =>
    prod()
      .call("GET /v1/jobs", { token: reader.SecretID })
      .catch(() => undefined),
  );

  const hash = "#/variables/secret?region=eu&namespace=prod";
  const page = await stage.open("us", hash, { token: "" });
  const dialog = page.getByRole("dialog");
  const enter = async (secret = "") => {
    await dialog.getByLabel("Secret ID").fill(secret);
    await page.keyboard.press("Enter");
  };
  await page.getByText("with locks").waitFor();
  await button(page, "Cancel").click();
  for (let poll = 0; poll < 2; poll++) await page.waitForResponse(/\/v1\/var\/secret/);
  expect(await dialog.count()).toBe(0);

  await button(page, "Sign in").click();
  await enter("00000000-0000-4000-8000-000000000000");
  await dialog.getByText("ACL token not found").waitFor();
  await enter(reader.SecretID);
  await page.getByRole("button", { name: /^Token ?: reader$/ }).waitFor();
  await button(page, "Change token").click();
  await enter(stage.cluster.token);
  await field(page, "Value 1").fill("draft");
  await page.getByRole("button", { name: /^Token/ }).click();
  await enter(reader.SecretID);
  await button(page, "Change token").click();
  expect(await field(page, "Value 1").count()).toBe(0);
  await enter(stage.cluster.token);
  await field(page, "Value 1").waitFor();
  await page.reload();
  await button(page, "Discard draft").waitFor();

  const newTab = async () => {
    const opened = page.context().waitForEvent("page");
    await page.evaluate((url) => window.open(url, "_blank", "noopener"), `${http}/ui/${hash}`);
    return await opened;
  };
  const second = await newTab();
  expect(await field(second, "Value 1").inputValue()).toBe("value");
  const away = await newTab();
  await field(away, "Value 1").waitFor();
  await away.goto(`${http}/v1/regions`);
  await second.getByRole("button", { name: /^Token/ }).click();
  await button(second, "Sign out").click();
  await button(page, "Sign in").waitFor();
  await away.goBack();
  for (const tab of [page, second, away]) {
    await button(tab, "Sign in").waitFor();
    await field(tab, "Value 1").waitFor({ state: "detached" });
    await eventually(async () =>
      expect(await tab.evaluate(() => JSON.stringify(sessionStorage))).not.toMatch(/token|"draft/),
    );
  }
});
