// `steppe init` and `steppe join`, up to the agent's start: they fill `<data_dir>/machine`, and write one configuration
// file. The operator's own files in that directory come later, and so override it.
import { existsSync, mkdirSync } from "node:fs";
import { isIP } from "node:net";
import { join, resolve } from "node:path";
import { serverFolder } from "@steppe/log";
import {
  type Applicant,
  belongsTo,
  createInstallation,
  type HeldToken,
  JoinedMachine,
  joinInstallation,
  MachineFolder,
  type TokenRole,
} from "@steppe/machines";
import { isLoopback, SteppeError } from "@steppe/model";
import type { Installation, JoinToken, Machine } from "@steppe/proto";
import { createClock, createFiles } from "@steppe/runtime";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { hasEmbeddedLog } from "@steppe/server";
import { compileSettings, parseSettings, readMachine, readSettings, type Settings } from "../config/index.ts";
import { checkJoinable, REPLICATED_SIZE_MIN } from "../config/joined.ts";
import { mergeSettings, NO_SETTINGS, settingError } from "../config/settings.ts";
import { addressesOf, ownAddress } from "./addresses.ts";

const FILE = "00-machine.hcl";
/** What shows that an agent has run in a data directory. A keyring does not: it is put there before a restore. */
const USED = ["server/snapshots", "client"];
const DATA_DIR = "/var/lib/steppe";

export interface SetUpOptions {
  readonly configDir: string;
  readonly dataDir?: string | undefined;
  readonly name?: string | undefined;
  readonly region?: string | undefined;
  /** The host at which the other machines reach this one. */
  readonly advertise?: string | undefined;
  /** How many servers the region is to have. */
  readonly servers?: number | undefined;
  /** Whether a server runs tasks too. */
  readonly client?: boolean | undefined;
  /** Whether a machine of another installation moves to this one, with its data. */
  readonly force?: boolean | undefined;
}

export interface SetUp {
  readonly self: Machine;
  readonly configFile: string;
  readonly dataDir: string;
  /** Whether the machine belonged to this installation already. */
  readonly isRepeat: boolean;
  /** Whether its region is the one whose tokens start other regions. */
  readonly isAuthoritative: boolean;
  /** The address that it advertises, if that is an IP address which none of its interfaces has. */
  readonly foreignAddress: string | undefined;
  /** How many more servers its region is to have. */
  readonly missingServers: number;
  /** For the machines and people that come next. */
  readonly tokens: readonly { readonly record: JoinToken; readonly text: string }[];
}

/** On a server that has joined already, only makes new tokens. */
export async function initMachine(options: SetUpOptions, certificateTtlNs?: number): Promise<SetUp> {
  const draft = await Draft.read(options, "server");
  const isRepeat = draft.folder.hasJoined && !options.force;
  const applicant = await draft.applicant(() => ownAddress(readMachine().interfaces));
  if (applicant.Region === "") throw new SteppeError("invalid", "-region is required: it names the first region");
  const installation = {
    ...draft.installation,
    ...(certificateTtlNs !== undefined && { CertificateTTL: certificateTtlNs }),
  };
  if (!isRepeat) await createInstallation(draft.folder, applicant, createClock().wallNs(), installation);
  return draft.finish(isRepeat, () => ["server", "node", "operator"]);
}

export async function joinMachine(
  token: HeldToken,
  options: SetUpOptions,
  onWait: (reason: string) => void,
): Promise<SetUp> {
  if (token.role === "operator") throw new SteppeError("invalid", "this token is for `steppe login`");
  const draft = await Draft.read(options, token.role);
  const isRepeat = belongsTo(draft.folder, token.AuthorityHash);
  if (draft.folder.hasJoined && !isRepeat && !options.force) {
    const afresh = "To start afresh, stop its agent and delete its data directory";
    const remedy = `${afresh}. If that installation has a new authority, or was restored, -force moves it with its data`;
    throw new SteppeError("invalid", `this machine belongs to another installation. ${remedy}`);
  }
  const applicant = (localAddress: string) => draft.applicant(async () => localAddress);
  // A server that has joined can start without an answer. It may itself be the one that the token names.
  const isOptional = isRepeat && token.role === "server";
  const patienceMs = isOptional ? 0 : undefined;
  await joinInstallation(draft.folder, { token, applicant, onWait, patienceMs, clock: createClock() }).catch(
    (error: unknown) => {
      if (!isOptional || !(error instanceof SteppeError) || error.code !== "no-quorum") throw error;
      return draft.applicant(() => ownAddress(readMachine().interfaces));
    },
  );
  return draft.finish(isRepeat, (isAlone) => (isAlone && token.role === "server" ? ["server", "node"] : []));
}

/** The configuration file, before the machine has joined. */
class Draft {
  readonly folder: MachineFolder;
  /** The one that the machine belongs to so far. A new one keeps its settings. */
  readonly installation: Installation | undefined;
  readonly #options: SetUpOptions;
  readonly #isServer: boolean;
  /** The operator's files. */
  readonly #others: Settings;
  /** Those, over the file of an earlier set-up. */
  readonly #before: Settings["options"];
  readonly #dataDir: string;
  #host = "";
  #addresses: Machine["Addresses"];

  static async read(given: SetUpOptions, role: TokenRole): Promise<Draft> {
    const options = { ...given, configDir: resolve(given.configDir) };
    mkdirSync(options.configDir, { recursive: true });
    const files = await readSettings([options.configDir]);
    const merged = (some: typeof files) => some.map(([, settings]) => settings).reduce(mergeSettings, NO_SETTINGS);
    const others = files.filter(([file]) => file !== join(options.configDir, FILE));
    return new Draft(options, role, merged(others), merged(files).options);
  }

  private constructor(options: SetUpOptions, role: TokenRole, others: Settings, before: Settings["options"]) {
    checkJoinable(others);
    if (role !== "server" && options.servers !== undefined)
      throw new SteppeError("invalid", "-servers needs a server's token");
    [this.#isServer, this.#others] = [role === "server", others];
    this.#dataDir = resolve(options.dataDir ?? before.data_dir ?? DATA_DIR);
    this.folder = new MachineFolder(this.#dataDir);
    // With a new key it is a new machine, which takes nothing from the file of an earlier one.
    const hasKey = existsSync(this.folder.keyFile);
    this.#before = hasKey ? before : others.options;
    this.#options = {
      ...options,
      name: options.name ?? this.#before.name,
      region: options.region ?? this.#before.region,
    };
    if (!hasKey && USED.some((it) => existsSync(join(this.#dataDir, it))))
      throw new SteppeError(
        "invalid",
        `${this.#dataDir} has the data of an agent that was set up by hand: choose another -data-dir`,
      );
    if (!this.folder.hasJoined || !existsSync(this.folder.rosterFile)) return;
    using machine = new JoinedMachine(this.folder);
    const { ID, Name, Region, Role } = machine.self;
    if (role !== Role || (options.name ?? Name) !== Name || (options.region ?? Region) !== Region) {
      const remedy = `To change that, remove it with \`steppe machine remove ${ID.slice(0, 8)}\`, stop its agent, and delete ${this.#dataDir}`;
      throw new SteppeError("invalid", `this machine has joined as ${Role} ${Name} of region ${Region}. ${remedy}`);
    }
    const servers = options.servers ?? (role === "server" ? machine.roster.sizeOf(Region) : undefined);
    this.#options = { ...options, name: Name, region: Region, servers };
    this.installation = machine.roster.installation;
  }

  /** What the agent will call itself. Throws if it would not start with the operator's files. */
  async applicant(guessHost: () => Promise<string>): Promise<Applicant> {
    const { name, region, advertise, servers = 0 } = this.#options;
    const { bind_addr: bind, advertise: advertised } = this.#before;
    const bound = bind === "0.0.0.0" || bind === "::" ? undefined : bind;
    this.#host = advertise ?? advertised?.rpc?.replace(/(?<!:.*):\d+$/, "") ?? bound ?? (await guessHost());
    const file = parseSettings(this.#text(name, region), join(this.#options.configDir, FILE));
    const standIns = {
      insecure: true,
      server: { bootstrap_expect: REPLICATED_SIZE_MIN },
      client: { servers: ["server"] },
    };
    const { config } = compileSettings([file, this.#others, { ...NO_SETTINGS, options: standIns }], {}, readMachine());
    const overridden = {
      name: (name ?? config.name) !== config.name,
      region: (region ?? config.region) !== config.region,
      data_dir: config.dataDir !== this.#dataDir,
      "server.enabled": config.server.enabled !== this.#isServer,
    };
    const [option] = Object.entries(overridden).find(([, differs]) => differs) ?? [];
    if (option !== undefined) throw settingError(this.#others, option, "contradicts this command");
    this.#addresses = addressesOf(config);
    return {
      Name: config.name,
      Region: region ?? "",
      Addresses: this.#addresses,
      Servers: servers,
      HasOwnLog: await hasEmbeddedLog(createFiles(), serverFolder(this.#dataDir)),
    };
  }

  finish(isRepeat: boolean, rolesOf: (isAlone: boolean) => readonly TokenRole[]): SetUp {
    using machine = new JoinedMachine(this.folder);
    // The tokens below must have the addresses that a repeat has corrected.
    if (this.#isServer) machine.update({ Addresses: this.#addresses });
    const { self, roster } = machine;
    const configFile = join(this.#options.configDir, FILE);
    writeAtomic(configFile, this.#text(self.Name, self.Region), { sync: true, mode: 0o644 });
    const count = roster.servers(self.Region).length;
    const nowNs = createClock().wallNs();
    const tokens = rolesOf(count === 1).map((role) => machine.createToken({ role, region: self.Region }, nowNs));
    const missingServers = Math.max(0, roster.sizeOf(self.Region) - count);
    const isAuthoritative =
      self.Region === (this.#others.options.server?.authoritative_region ?? roster.installation.AuthoritativeRegion);
    const host = this.#host;
    const isOwn =
      isIP(host) === 0 || isLoopback(host) || readMachine().interfaces.some(({ address }) => address === host);
    const foreignAddress = isOwn ? undefined : host;
    return {
      self,
      configFile,
      dataDir: this.#dataDir,
      isRepeat,
      isAuthoritative,
      foreignAddress,
      missingServers,
      tokens,
    };
  }

  #text(name: string | undefined, region: string | undefined): string {
    const host = JSON.stringify(this.#host);
    const bind = this.#host.includes(":") ? "::" : isLoopback(this.#host) ? this.#host : undefined;
    const settings = Object.entries({ name, region, data_dir: this.#dataDir, bind_addr: bind });
    const runsTasks = !this.#isServer || this.#options.client || this.#before.client?.enabled;
    return [
      "# Written when this machine joined. Put your own options in another file of this directory.",
      "joined = true",
      ...settings.flatMap(([option, value]) => (value === undefined ? [] : `${option} = ${JSON.stringify(value)}`)),
      `advertise {\n  http = ${host}\n  rpc = ${host}\n}`,
      ...(this.#isServer ? ["server {\n  enabled = true\n}"] : []),
      ...(runsTasks ? ["client {\n  enabled = true\n}"] : []),
      "",
    ].join("\n");
  }
}
