// `steppe init` and `steppe join`: each is the whole set-up of a machine.
import { accessSync, constants, existsSync } from "node:fs";
import type { SetUp, SetUpOptions } from "@steppe/agent/set-up";
import { SECOND } from "@steppe/model/time";
import { type Command, command } from "../../command.ts";
import { type Flags, UsageError } from "../../command-line.ts";
import { secondsOf } from "../../duration.ts";
import { flag } from "../../flag.ts";
import { JOIN_TOKEN_FLAGS, readJoinToken } from "../../join-token-input.ts";
import { print } from "../../output/print.ts";
import { CONFIG_DIR, isSetUpHere } from "../../set-up-here.ts";
import { summaryOf } from "./summary.ts";

const REFUSALS = ["EACCES", "EPERM", "EROFS"];
const STARTS = `Then it starts the agent, and waits until that is up. As root under systemd, it installs and enables
  steppe.service; elsewhere the agent runs in the background, and logs to its data directory. The command is safe to
  repeat.`;

const FLAGS = {
  servers: flag.number("N", "Number of servers that this server's region is to have: 1, 3 or 5. A new region has 1."),
  client: flag.switch("Run tasks on this server too."),
  name: flag.text("NAME", "Name of this machine. Default: the host name."),
  advertise: flag.text("HOST", "Address at which the other machines reach this one. Default: found from its routes."),
  config: flag.text("DIR", `Directory of the agent's configuration files. Default: ${CONFIG_DIR}.`),
  "data-dir": flag.text("PATH", "Directory for the agent's persistent state. Default: /var/lib/steppe."),
  force: flag.switch("Move a machine, with its data, out of the installation that it belongs to."),
  "no-start": flag.switch("Print the command that starts the agent, instead of starting it."),
};

const INIT_FLAGS = {
  region: flag.text("NAME", "Name of the first region."),
  ...FLAGS,
  "certificate-ttl": flag.text("DURATION", "Lifetime of the machines' certificates, from 1m. Default: 2160h, 90 days."),
};

const initInstallation = command({
  usage: "init -region NAME [options]\ninit",
  description: `Makes this machine the first server of a new installation, with mutual TLS and ACLs, and prints the
  commands that add other machines and log you in. On a server that is set up already, it prints those with new tokens.

  ${STARTS}

  On any other machine, and without any of these options, it is short for "steppe job init".`,
  flags: INIT_FLAGS,
  maxNames: 0,
  async run({ flags }) {
    const ttl = flags["certificate-ttl"];
    const ttlNs = ttl === undefined ? undefined : secondsOf("certificate-ttl", ttl) * SECOND;
    const { initMachine } = await import("@steppe/agent/set-up");
    const setUp = await setUpWith(flags, (options) => initMachine(options, ttlNs));
    return await finish(setUp, flags, setUp.isRepeat);
  },
});

/** Nomad's `init` writes an example job. Whoever means that must not get a server that listens on the network. */
export const init: Command = {
  ...initInstallation,
  async run(args) {
    const hasOwnFlag = args.some((arg) => Object.hasOwn(INIT_FLAGS, /^--?([\w-]+)/.exec(arg)?.[1] ?? ""));
    const isSetUp = args.length === 0 && isSetUpHere();
    if (hasOwnFlag || isSetUp) return await initInstallation.run(args);
    process.stderr.write("This is `steppe job init`. To set up a first server, run `steppe init -region NAME`.\n");
    return await (await import("../job/submit.ts")).init.run(args);
  },
};

export const join: Command = command({
  usage: "join [options] TOKEN",
  description: `Adds this machine to an installation, as a server or a node: the token says which. "steppe init" and
  "steppe machine token create" print tokens.

  ${STARTS}`,
  flags: {
    region: flag.text("NAME", "Region of this server, which may be a new one. Default: that of the token."),
    ...FLAGS,
    ...JOIN_TOKEN_FLAGS,
  },
  async run({ flags, names }) {
    const token = await readJoinToken(flags, names);
    if (token === undefined) throw new UsageError("TOKEN is required; `steppe init` on a server prints one");
    const { joinMachine } = await import("@steppe/agent/set-up");
    const onWait = (reason: string) => print(`Waiting for a server: ${reason}`);
    const setUp = await setUpWith(flags, (options) => joinMachine(token, options, onWait));
    return await finish(setUp, flags, false);
  },
});

async function setUpWith(
  flags: Flags<typeof FLAGS> & { readonly region: string | undefined },
  setUp: (options: SetUpOptions) => Promise<SetUp>,
): Promise<SetUp> {
  const { region, servers, client, name, advertise, force, config: configDir = CONFIG_DIR } = flags;
  try {
    // To a user who cannot read its files, a machine that is set up would look like one that is not.
    if (existsSync(configDir)) accessSync(configDir, constants.W_OK);
    return await setUp({ region, servers, client, name, advertise, force, configDir, dataDir: flags["data-dir"] });
  } catch (error) {
    const { code = "", path } = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
    if (!REFUSALS.includes(code) || path === undefined) throw error;
    const own = "choose directories that you can write to with -config and -data-dir";
    throw new Error(`no permission for ${path}: ${process.getuid?.() === 0 ? own : `use sudo, or ${own}`}`);
  }
}

/** The tokens come first: other machines can use them while this agent starts, and they are not lost if it fails. */
async function finish(setUp: SetUp, flags: Flags<typeof FLAGS>, isForTokens: boolean): Promise<number> {
  // A reader that leaves early, as `head` does, must not leave the machine half set up.
  process.stdout.on("error", () => undefined);
  print(summaryOf(setUp));
  if (setUp.foreignAddress !== undefined) {
    const remedy = "Unless it is forwarded here, as by NAT, repeat this command with another -advertise";
    process.stderr.write(`Warning: ${setUp.foreignAddress} is not an address of this machine. ${remedy}.\n`);
  }
  const { bringUp } = await import("./bring-up.ts");
  await bringUp(setUp, { starts: !flags["no-start"], isForTokens });
  return 0;
}
