// Runs the agent as the system service steppe.service.
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { deployPath } from "@steppe/cluster/command";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { print } from "../../output/print.ts";
import { LOG_LINES, type Supervisor } from "./supervisor.ts";

const UNIT = "steppe.service";
const UNIT_FILE = `/etc/systemd/system/${UNIT}`;
/** systemd's own default. */
const SYSTEM_PATH = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

export class Systemd implements Supervisor {
  readonly advice: string = `It runs as ${UNIT}, also after a reboot. To read its log: journalctl -u steppe`;
  readonly cacheHome: string = "/var/cache";
  readonly #configDir: string;

  constructor(configDir: string) {
    this.#configDir = configDir;
  }

  /** The directory exists only on a machine that was booted with systemd: see sd_booted(3). */
  static get isUsable(): boolean {
    return process.getuid?.() === 0 && existsSync("/run/systemd/system");
  }

  pid(): number | undefined {
    return Number(systemctl("show", "--property=MainPID", "--value")) || undefined;
  }

  install(): void {
    const present = unlessMissing(() => readFileSync(UNIT_FILE, "utf8"));
    const wanted = unitOf(readFileSync(deployPath(UNIT), "utf8"), {
      steppe: deployPath("../bin/steppe"),
      node: process.execPath,
      natsServer: process.env.NATS_SERVER?.includes("/") ? resolve(process.env.NATS_SERVER) : undefined,
      configDir: this.#configDir,
    });
    if (present !== undefined && !runsFrom(present, this.#configDir))
      throw new Error(`${UNIT_FILE} does not run the agent of ${this.#configDir}: remove it, or use -no-start`);
    if (present !== undefined && !isUnedited(present)) print(`Keeping your own ${UNIT_FILE}.`);
    else if (present !== wanted) writeAtomic(UNIT_FILE, wanted, { sync: true, mode: 0o644 });
    // Also has systemd read its units again.
    systemctl("enable");
  }

  start(): void {
    systemctl("start");
  }

  async stop(): Promise<void> {
    systemctl("stop");
  }

  lastLogLines(): string {
    spawnSync("journalctl", ["--sync"]);
    const args = ["--unit", UNIT, "--lines", `${LOG_LINES}`, "--output=cat", "--no-pager"];
    return String(spawnSync("journalctl", args).stdout ?? "").trimEnd();
  }
}

export interface UnitPaths {
  readonly steppe: string;
  readonly node: string;
  readonly natsServer: string | undefined;
  readonly configDir: string;
}

/** `template` is deploy/steppe.service. */
export function unitOf(template: string, { steppe, node, natsServer, configDir }: UnitPaths): string {
  const path = [...new Set([dirname(node), ...SYSTEM_PATH])];
  const variables = [`PATH=${path.join(":")}`, ...(natsServer === undefined ? [] : [`NATS_SERVER=${natsServer}`])];
  const lines = [
    `ExecStart=${quoted(steppe)} agent -config ${argument(configDir)}`,
    `Environment=${variables.map(quoted).join(" ")}`,
  ];
  return stamped(template.replace(/^ExecStart=.*$/m, () => lines.join("\n")));
}

export function isUnedited(unit: string): boolean {
  return unit === stamped(unit.slice(unit.indexOf("\n") + 1));
}

export function runsFrom(unit: string, configDir: string): boolean {
  const settings = unit.replace(/^#.*/gm, "");
  const rests = settings.split(argument(configDir).replace(/^"|"$/g, "")).slice(1);
  return rests.some((rest) => /^\/?([\s"']|$)/.test(rest));
}

function stamped(unit: string): string {
  const digest = createHash("sha256").update(unit).digest("hex").slice(0, 16);
  return `# Written when this machine joined. Once you edit it, Steppe keeps it as it is. Checksum: ${digest}\n${unit}`;
}

/** One word, in the syntax of systemd.syntax(7). */
function quoted(text: string): string {
  return /^[\w./:=@-]+$/.test(text) ? text : JSON.stringify(text.replaceAll("%", "%%"));
}

/** systemd expands variables only in a command's arguments. */
function argument(text: string): string {
  return quoted(text).replaceAll("$", () => "$$");
}

function systemctl(...args: readonly string[]): string {
  return execFileSync("systemctl", [...args, UNIT], { encoding: "utf8", stdio: "pipe" });
}
