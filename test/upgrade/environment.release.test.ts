// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references as jobs write them, not JavaScript's
// A task that a release stored gets the same values after the upgrade, until it is changed.
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { CURRENT, EARLIER_RELEASES, LOG_VERSIONS, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";

const CONFIG = { server: { enabled: true }, client: { enabled: true, network_interface: "lo" } };
const ARGS = ["$${COLUMN}", "%%{x}", "${1 + 1}", "${UNSET:-default}", "${NOMAD_PORT_web_ui}"];
const EARLIER = "$2 %%{x} ${1 + 1} ${UNSET:-default} 9131\n";
const AS_NOMAD = "${COLUMN} %{x} 2 ${UNSET:-default} 80\n";
const NOMAD_RULES_LOG_VERSION = 11;

test.for(EARLIER_RELEASES)(
  "a task that %s stored keeps its interpolated arguments until it is changed",
  async (release) => {
    await using site = new Site();
    const file = join(site.folder, "arguments");
    const put = async (path: string, body: object): Promise<Json> => {
      const answer = await call("PUT", `${site.http("a")}/v1/${path}`, body);
      expect(answer.status, answer.text).toBe(200);
      return answer.body;
    };
    const register = async (Env: object = {}): Promise<string> => {
      const Config = { command: "/bin/sh", args: ["-c", 'echo "$@" >"$0.new" && mv "$0.new" "$0"', file, ...ARGS] };
      const Tasks = [{ Name: "t", Driver: "raw_exec", Config, Env: { COLUMN: "2", ...Env } }];
      const Networks = [{ ReservedPorts: [{ Label: "web-ui", Value: 9131, To: 80 }] }];
      const Job = { ID: "print", Type: "batch", ParameterizedJob: {}, TaskGroups: [{ Name: "g", Networks, Tasks }] };
      return (await put("jobs", { Job })).Warnings;
    };
    const dispatch = async (): Promise<string> => {
      rmSync(file, { force: true });
      await put("job/print/dispatch", {});
      return await eventually("the task has run", async () => readFileSync(file, "utf8"));
    };

    await site.start("a", releaseCommand(release), CONFIG);
    await register();
    const stored = LOG_VERSIONS[release] < NOMAD_RULES_LOG_VERSION ? EARLIER : AS_NOMAD;
    expect(await dispatch()).toBe(stored);

    await site.start("a", CURRENT, CONFIG);
    expect(await dispatch()).toBe(stored);
    if (stored === AS_NOMAD) return;
    expect(await register()).toContain("until the task is changed");
    expect(await dispatch()).toBe(EARLIER);

    expect(await register({ CHANGED: "yes" })).toContain("are now read as on Nomad");
    await site.start("a", CURRENT, CONFIG);
    expect(await dispatch()).toBe(AS_NOMAD);
  },
);
