// The terminal in a real browser.
import { createHash, randomUUID } from "node:crypto";
import type { Page, WebSocket } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { FOR_EVER } from "../client/shell-job.ts";
import { seriousViolations } from "./accessibility.ts";
import { startTaskStage, type TaskStage } from "./tasks.ts";

let stage: TaskStage;
let id: string;

beforeAll(async () => {
  stage = await startTaskStage();
  id = await stage.run("shell", FOR_EVER);
});
afterEach(async () => {
  for (const context of stage.browser.contexts()) await context.close();
  expect(stage.complaints).toEqual([]);
});
afterAll(() => stage[Symbol.asyncDispose]());

const link = (allocation = id) => `terminal.html#region=eu&allocation=${allocation}&task=task`;
const shows = (page: Page, text: string | RegExp) => page.locator(".xterm-rows").getByText(text).last().waitFor();
const says = (page: Page, text: string) => page.getByRole("alert").getByText(text).waitFor();

async function expectShell(page: Page): Promise<void> {
  await shows(page, /[#$]/);
  await page.keyboard.type('echo "in $NOMAD_REGION/$NOMAD_NAMESPACE"\n');
  await shows(page, "in eu/prod");
}

test("it opens by a click, a middle click and a pasted link, and signing out closes it", async () => {
  const page = await stage.open("us", `#/allocations/${id}?region=eu`);
  const terminals: Page[] = [];
  for (const button of ["left", "middle"] as const) {
    const opened = page.context().waitForEvent("page");
    await page.getByRole("link", { name: "Terminal" }).click({ button });
    terminals.push(await opened);
  }
  for (const terminal of terminals) {
    await expectShell(terminal);
    await terminal.getByRole("heading", { name: "in eu, namespace prod" }).waitFor();
  }
  const [first, second] = terminals as [Page, Page];
  await first.goto("about:blank");
  await first.goto(second.url());
  await expectShell(first);

  const { promise: socket, resolve } = Promise.withResolvers<WebSocket>();
  first.on("websocket", resolve);
  await first.reload();
  await expectShell(first);
  const closed = (await socket).waitForEvent("close");
  await page.getByRole("button", { name: /^Token/ }).click();
  await page.getByRole("button", { name: "Sign out" }).click();
  for (const terminal of terminals) await says(terminal, "You have signed out");
  await closed;
});

test("it asks for a token, names what a token lacks, and needs no more than that", async () => {
  const page = await stage.open("us", link(), { token: "" });
  const use = async (...capabilities: string[]) => {
    await page.getByLabel("Secret ID").fill(await stage.tokenWith(...capabilities));
    await page.getByRole("button", { name: "Use token" }).click();
  };
  const change = () => page.getByRole("button", { name: /^Token/ }).click();
  await use("list-jobs");
  await says(page, "or the token has no access to its namespace");
  await change();
  await use("read-job", "alloc-exec");
  await says(page, "The token needs alloc-exec in namespace prod, and alloc-node-exec");
  await change();
  await use("alloc-exec", "alloc-node-exec");
  await expectShell(page);
});

test("it says that an allocation has ended, or does not exist", async () => {
  const ended = await stage.run("done", "true", { Type: "batch" }, "complete");
  await says(await stage.open("us", link(ended)), "The allocation has ended: it is complete.");
  await says(await stage.open("us", link(randomUUID())), "It may have been garbage collected.");
});

test("keys, inserted text, compositions and a phone's keys each arrive once", async () => {
  const page = await stage.open("us", link());
  const input = await page.context().newCDPSession(page);
  await shows(page, /[#$]/);
  // A long prompt would wrap the line.
  await page.keyboard.type("PS1=$((6 * 7))\\>\n");
  await shows(page, "42>");
  await page.keyboard.type("printf '<%s>\\n' 'Key ");
  await page.keyboard.insertText("inserted ");
  await page.keyboard.press("ArrowLeft");
  await page.keyboard.press("Control+e");
  await input.send("Input.imeSetComposition", { text: "ime", selectionStart: 3, selectionEnd: 3 });
  await page.keyboard.insertText("composed ");
  await shows(page, "inserted composed");
  // A phone's keyboard sends this key code for every key, and then the text.
  await page.locator("textarea").evaluate((field) => {
    field.dispatchEvent(new KeyboardEvent("keydown", { keyCode: 229 }));
    document.execCommand("insertText", false, "phone");
    field.dispatchEvent(new KeyboardEvent("keyup", { keyCode: 229 }));
  });
  await shows(page, "composed phone");
  await page.keyboard.insertText("'\nprintf 'é日😀' | wc -c | sed 's/$/ bytes/'\n");
  await shows(page, "<Key inserted composed phone>");
  await shows(page, "9 bytes");
});

test("a paste of more than a megabyte arrives whole", async () => {
  const page = await stage.open("us", link());
  const text = "0123456789é".repeat(120_000);
  await shows(page, /[#$]/);
  await page.keyboard.type(`stty raw -echo; echo $((6 * 7))ready; head -c ${Buffer.byteLength(text)} | md5sum\n`);
  await shows(page, "42ready");
  await page.locator("textarea").evaluate((field, text) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", text);
    field.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
  }, text);
  await shows(page, createHash("md5").update(text).digest("hex"));
});

test("the keyboard leaves the terminal, and connects again after the shell's exit", async () => {
  const page = await stage.open("us", link());
  await shows(page, /[#$]/);
  await page.keyboard.press("Shift+Tab");
  expect(await page.locator("header :focus").count()).toBe(1);
  await page.keyboard.press("Tab");
  await page.keyboard.type("clear; exit 3\n");
  await says(page, "The shell exited with code 3.");
  expect(await seriousViolations(page)).toEqual([]);
  await page.locator("button:focus", { hasText: "Connect again" }).waitFor();
  await page.keyboard.press("Enter");
  await expectShell(page);
});
