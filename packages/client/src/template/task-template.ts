// One `template` block of a task: its text, made again from what is known, and its file.
import type { Clock } from "@steppe/model";
import type { Template as TemplateBlock } from "@steppe/proto";
import { parseTemplate, type Template, TemplateError } from "@steppe/template";
import type { ConsulApi } from "../consul/consul-api.ts";
import type { TaskContext } from "../drivers/driver.ts";
import { readInside, writeInside } from "../inside-dir.ts";
import type { Query } from "../query.ts";
import { type TaskPath, taskPath } from "../task-path.ts";
import type { VaultAccess } from "../vault/vault-api.ts";
import type { Answers } from "./answers.ts";
import { consulData } from "./consul-data.ts";
import { consulFunctions } from "./consul-functions.ts";
import { type Ask, dataFunctions } from "./data-functions.ts";
import { parseEnvFile } from "./env-file.ts";
import { environmentFunctions } from "./functions/environment.ts";
import { MATH_FUNCTIONS, TEXT_FUNCTIONS, timeFunctions, VALUE_FUNCTIONS } from "./functions/general.ts";
import { sockaddrFunction } from "./functions/sockaddr.ts";
import { sprigFunctions } from "./functions/sprig.ts";
import type { Queries } from "./queries.ts";
import { REFUSED_FUNCTIONS, WITHOUT_VAULT } from "./refused-functions.ts";
import { regionAsConsul } from "./region-as-consul.ts";
import { vaultFunctions } from "./vault-functions.ts";

export interface TemplateParts {
  readonly context: TaskContext;
  readonly queries: Queries;
  readonly consul: ConsulApi | undefined;
  readonly vault: VaultAccess | undefined;
  readonly answers: Answers;
  readonly clock: Clock;
}

export interface Rendering {
  /** Undefined while an answer is missing. */
  readonly text: string | undefined;
  readonly queries: ReadonlyMap<string, Query>;
  /** Names of the queries that it waits for. */
  readonly missing: ReadonlySet<string>;
}

/** Of a template, and of a file that one reads. */
const FILE_BYTES_MAX = 4 * 2 ** 20;
const SETUID_AND_STICKY = 0o7000;

export class TaskTemplate {
  readonly block: TemplateBlock;
  readonly #template: Template;
  readonly #file: TaskPath;
  #queries = new Map<string, Query>();
  #missing = new Set<string>();

  /** Throws when the template cannot be read, or its file would be outside of the task's directories. */
  constructor(block: TemplateBlock, { context, queries, consul, vault, answers, clock }: TemplateParts) {
    const wallNs = () => clock.wallNs();
    this.block = block;
    this.#file = taskPath(block.DestPath ?? "", context);
    const read = (path: string) => {
      const source = taskPath(path, context);
      return readInside(source.root, source.path, FILE_BYTES_MAX);
    };
    const ask: Ask = (query, isEnough) => {
      this.#queries.set(query.name, query);
      const answer = answers.recall(query);
      if (answer === undefined || isEnough?.(answer.value) === false) this.#missing.add(query.name);
      return answer?.value;
    };
    this.#template = parseTemplate(block.SourcePath ? read(block.SourcePath) : (block.EmbeddedTmpl ?? ""), {
      functions: {
        ...TEXT_FUNCTIONS,
        ...VALUE_FUNCTIONS,
        ...MATH_FUNCTIONS,
        ...timeFunctions(wallNs),
        ...sprigFunctions(wallNs),
        ...sockaddrFunction(),
        ...environmentFunctions(context.variables, read),
        ...REFUSED_FUNCTIONS,
        ...dataFunctions(queries, ask),
        ...consulFunctions(consul === undefined ? regionAsConsul(queries, ask) : consulData(consul, ask)),
        ...(vault === undefined ? WITHOUT_VAULT : vaultFunctions(vault, clock, ask)),
      },
      leftDelimiter: block.LeftDelim ?? "",
      rightDelimiter: block.RightDelim ?? "",
      failsOnMissingKey: block.ErrMissingKey ?? false,
    });
  }

  /** Throws `TemplateError`. */
  render(): Rendering {
    this.#queries = new Map();
    this.#missing = new Set();
    let text: string | undefined;
    try {
      text = this.#template.render(undefined);
    } catch (error) {
      // What is wrong may be that an answer is missing, as with the first of no services.
      if (!(error instanceof TemplateError) || this.#missing.size === 0) throw error;
    }
    return { text: this.#missing.size === 0 ? text : undefined, queries: this.#queries, missing: this.#missing };
  }

  /** False when the file has this text already. */
  write(text: string): boolean {
    const { root, path } = this.#file;
    if (this.#written() === text) return false;
    const { Perms, Uid, Gid } = this.block;
    const mode = Number.parseInt(Perms || "0644", 8) & ~SETUID_AND_STICKY;
    const [uid, gid] = [Uid ?? -1, Gid ?? -1];
    writeInside(root, path, text, { mode, ...(uid >= 0 && { uid }), ...(gid >= 0 && { gid }) });
    return true;
  }

  /** Variables that its text gives the task. Throws when a line of it gives none. */
  variables(text: string): Record<string, string> {
    return this.block.Envvars === true ? parseEnvFile(text) : {};
  }

  #written(): string | undefined {
    try {
      return readInside(this.#file.root, this.#file.path, FILE_BYTES_MAX * 4);
    } catch {
      return undefined;
    }
  }
}
