// Renders one `template` block of a task from cached query results, and writes its destination file.

import type { Clock } from "@steppe/model";
import type { Task, Template as TemplateBlock } from "@steppe/proto";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { bytesOf, parseTemplate, type Template, TemplateError, textOfBytes } from "@steppe/template";
import { MATH_FUNCTIONS, TEXT_FUNCTIONS, timeFunctions, VALUE_FUNCTIONS } from "@steppe/template/functions";
import { sprigFunctions } from "@steppe/template/sprig";
import type { ConsulApi } from "../consul/consul-api.ts";
import type { TaskContext } from "../drivers/driver.ts";
import { readInside, writeInside } from "../inside-dir.ts";
import type { Query } from "../query.ts";
import { regionNs } from "../region-time.ts";
import { type TaskPath, taskPath } from "../task-path.ts";
import type { SecretQueries } from "../vault/secret-queries.ts";
import type { Answers } from "./answers.ts";
import { catalogFunctions, consulData } from "./consul-data.ts";
import { consulFunctions } from "./consul-functions.ts";
import { type Ask, dataFunctions } from "./data-functions.ts";
import { parseEnvFile } from "./env-file.ts";
import { environmentFunctions } from "./functions/environment.ts";
import { SPEW_FUNCTIONS, scratchFunction } from "./functions/scratch.ts";
import { sockaddrFunction } from "./functions/sockaddr.ts";
import type { LastKnown } from "./last-known.ts";
import type { Queries } from "./queries.ts";
import { REFUSED_FUNCTIONS, WITHOUT_CONSUL, WITHOUT_VAULT } from "./refused-functions.ts";
import { regionAsConsul } from "./region-as-consul.ts";
import { vaultFunctions } from "./vault-functions.ts";

export interface TemplateDeps {
  readonly task: Task;
  readonly context: TaskContext;
  readonly queries: Queries;
  readonly consul: ConsulApi | undefined;
  readonly vault: SecretQueries | undefined;
  readonly answers: Answers;
  readonly lastKnown: LastKnown;
  readonly clock: Clock;
}

export interface Rendering {
  /** Undefined while any query result is missing. */
  readonly text: string | undefined;
  readonly queries: ReadonlyMap<string, Query>;
  /** The names of the queries whose results are missing. */
  readonly missing: ReadonlySet<string>;
}

/** The size limit for a template's source file, and for any file that a template reads. */
const FILE_BYTES_MAX = 4 * 2 ** 20;
/** As in Nomad. */
const FILE_POLL_MS = 2000;
const SETUID_AND_STICKY = 0o7000;

export class TaskTemplate {
  readonly block: TemplateBlock;
  readonly #template: Template;
  readonly #file: TaskPath;
  readonly #scratch = new Map<string, unknown>();
  #queries = new Map<string, Query>();
  #missing = new Set<string>();

  /** Throws when the template cannot be read, or its file would be outside of the task's directories. */
  constructor(
    block: TemplateBlock,
    { task, context, queries, consul, vault, answers, lastKnown, clock }: TemplateDeps,
  ) {
    const wallNs = () => regionNs(clock);
    this.block = block;
    this.#file = taskPath(block.DestPath ?? "", context);
    const ask: Ask = (query, isEnough) => {
      this.#queries.set(query.name, query);
      const answer = answers.recall(query);
      if (answer === undefined || isEnough?.(answer.value) === false) this.#missing.add(query.name);
      return answer?.value;
    };
    const read = (path: string) => {
      const file = taskPath(path, context);
      // Read the file here and not only in its query, so that a forbidden file fails the task at once.
      const text = readIfRendered(file);
      ask(fileQuery(path, file, clock), () => text !== undefined);
      return text ?? "";
    };
    const own = { path: this.#file.path, read: () => this.#written() };
    const source = block.SourcePath ? readText(taskPath(block.SourcePath, context)) : (block.EmbeddedTmpl ?? "");
    this.#template = parseTemplate(source, {
      functions: {
        ...TEXT_FUNCTIONS,
        ...VALUE_FUNCTIONS,
        ...MATH_FUNCTIONS,
        ...timeFunctions(wallNs),
        ...sprigFunctions(wallNs),
        ...sockaddrFunction(),
        ...scratchFunction(this.#scratch),
        ...SPEW_FUNCTIONS,
        ...environmentFunctions(task, context.variables, read),
        ...REFUSED_FUNCTIONS,
        ...dataFunctions(queries, ask, lastKnown),
        ...consulFunctions(consul === undefined ? regionAsConsul(queries, ask) : consulData(consul, ask)),
        ...(consul === undefined ? WITHOUT_CONSUL : catalogFunctions(consul, ask)),
        ...(vault === undefined ? WITHOUT_VAULT : vaultFunctions(vault, own, ask)),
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
    this.#scratch.clear();
    let text: string | undefined;
    try {
      text = this.#template.render(undefined);
    } catch (error) {
      // Ignore errors while a result is missing, which may be their cause, as when indexing an empty service list.
      if (!(error instanceof TemplateError) || this.#missing.size === 0) throw error;
    }
    return { text: this.#missing.size === 0 ? text : undefined, queries: this.#queries, missing: this.#missing };
  }

  /** The queries that the last rendering read. */
  get queries(): readonly Query[] {
    return [...this.#queries.values()];
  }

  hasText(text: string): boolean {
    return this.#written() === textOfBytes(bytesOf(text));
  }

  /** Writes the destination file. Returns false if the file already has this text. */
  write(text: string): boolean {
    const { root, path } = this.#file;
    if (this.hasText(text)) return false;
    const { Perms, Uid, Gid } = this.block;
    const mode = Number.parseInt(Perms || "0644", 8) & ~SETUID_AND_STICKY;
    const [uid, gid] = [Uid ?? -1, Gid ?? -1];
    writeInside(root, path, bytesOf(text), { mode, ...(uid >= 0 && { uid }), ...(gid >= 0 && { gid }) });
    return true;
  }

  /** The environment variables that the text defines, if the block sets `env`. Throws on a malformed line. */
  variables(text: string): Record<string, string> {
    return this.block.Envvars === true ? parseEnvFile(text) : {};
  }

  #written(): string | undefined {
    try {
      return readText(this.#file, FILE_BYTES_MAX * 4);
    } catch {
      return undefined;
    }
  }
}

function readText({ root, path }: TaskPath, bytesMax = FILE_BYTES_MAX): string {
  return textOfBytes(readInside(root, path, bytesMax));
}

/** Undefined if the file does not exist yet: another template or task may still write it. */
function readIfRendered(file: TaskPath): string | undefined {
  return unlessMissing(() => readText(file));
}

function fileQuery(name: string, file: TaskPath, clock: Clock): Query<string | undefined> {
  let value: string | undefined;
  return {
    name: `file(${name})`,
    fetch: async (index, signal) => {
      const before = value;
      if (index > 0) await clock.after(FILE_POLL_MS, signal);
      value = readIfRendered(file);
      return { value, index: index === 0 || value !== before ? index + 1 : index };
    },
  };
}
