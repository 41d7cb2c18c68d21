// Renders a task's templates before it starts, and keeps them up to date until the task is dead.
//
// 1. The task starts once every template has all its data. Until then, task events list the missing data.
// 2. A change triggers `change_mode` only while the task is running. Between two runs, the next start picks it up.
// 3. If a later rendering fails, the file stays unchanged and the task keeps running.
import type { Clock, Logger, Random } from "@steppe/model";
import { messageOf } from "@steppe/model/text";
import type { ChangeScript, Task } from "@steppe/proto";
import type { ConsulApi } from "../consul/consul-api.ts";
import type { Query } from "../query.ts";
import * as taskEvents from "../task/events.ts";
import { type Additions, PrestartError, type PrestartRequest, type PrestartStep } from "../task/prestart.ts";
import { SecretQueries } from "../vault/secret-queries.ts";
import type { VaultAccess } from "../vault/vault-api.ts";
import { Answers } from "./answers.ts";
import { LastKnown } from "./last-known.ts";
import { Queries, type ReadContext } from "./queries.ts";
import { TaskTemplate } from "./task-template.ts";

export interface TemplateStepDeps extends ReadContext {
  readonly task: Task;
  /** If undefined, the Consul functions read the region's variables and services instead. */
  readonly consul: ConsulApi | undefined;
  /** Undefined if the task has no Vault token. */
  readonly vault: VaultAccess | undefined;
  readonly refusalsMax?: number | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** How long a template waits for data before a task event reports what is missing. */
const MISSING_AFTER_MS = 3_000;
const MISSING_SHOWN_MAX = 3;
/** The default `wait` block, which coalesces changes that arrive close together. */
const WAIT = { minNs: 5e9, maxNs: 240e9 };
const SPLAY_NS = 5e9;
const SCRIPT_TIMEOUT_NS = 5e9;

export function templateStep(deps: TemplateStepDeps): PrestartStep {
  return new TemplateStep(deps);
}

class TemplateStep implements PrestartStep {
  readonly name = "template";
  readonly #deps: TemplateStepDeps;
  readonly #answers: Answers;
  readonly #closing = new AbortController();
  #changed = Promise.withResolvers<void>();
  #templates: readonly TaskTemplate[] = [];
  /** The environment variables that each template defines. */
  readonly #env = new Map<TaskTemplate, Record<string, string>>();
  #request: PrestartRequest | undefined;
  /** Templates that have changed since the task's last prestart, and whose `change_mode` has not been applied yet. */
  readonly #dirty = new Set<TaskTemplate>();
  #isFirstStart = true;
  /** Whether a query result has changed since the last rendering, or was missing in that rendering. */
  #isStale = false;

  constructor(deps: TemplateStepDeps) {
    this.#deps = deps;
    const changed = () => {
      this.#isStale = true;
      this.#changed.resolve();
    };
    this.#answers = new Answers({ ...deps, changed });
    // Re-render before the task is notified of a new token, or it would restart with revoked credentials.
    deps.vault?.onNewToken(async () => {
      await this.#answers.replaceLeased();
      this.#renderAgain();
    });
  }

  async run(request: PrestartRequest): Promise<Additions> {
    this.#request = request;
    if (this.#templates.length === 0) await this.#begin(request);
    else if (this.#deps.task.RestartPolicy?.RenderTemplates === true) this.#renderAgain();
    if (!request.recovered) this.#dirty.clear();
    return this.#additions();
  }

  started(): void {
    const scripts = this.#isFirstStart ? this.#firstScripts() : [];
    this.#isFirstStart = false;
    void this.#runScripts(scripts);
    if (this.#dirty.size > 0) void this.#applyChangeModes();
  }

  async pending(signal: AbortSignal): Promise<string | undefined> {
    const acting = this.#templates.filter(({ block }) => block.ChangeMode !== "noop" && block.Once !== true);
    const queries = acting.flatMap((template) => template.queries);
    const isBehind = await Promise.all(queries.map((query) => this.#answers.isBehind(query, signal)));
    // A change moves from the servers to the cache to the file. Checking in that order cannot miss one in transit.
    const unseen = queries[isBehind.indexOf(true)];
    if (unseen !== undefined) return `a change of ${unseen.name} has not reached its templates yet`;
    const changing = acting.find((it) => this.#dirty.has(it) || (this.#isStale && wouldChange(it)));
    return changing && `a change of template ${changing.block.DestPath} is about to take effect`;
  }

  close(): void {
    this.#closing.abort();
    this.#answers.close();
    // Free the memory now: this step stays referenced until the allocation is garbage-collected.
    this.#templates = [];
    this.#env.clear();
    this.#dirty.clear();
  }

  async #begin(request: PrestartRequest): Promise<void> {
    const { context, recovered, signal } = request;
    const { task, clock, consul, logger } = this.#deps;
    const vault = this.#deps.vault && new SecretQueries(this.#deps.vault, clock);
    const queries = new Queries(this.#deps);
    const lastKnown = new LastKnown(context, logger);
    try {
      const shared = { task, context, queries, consul, vault, answers: this.#answers, lastKnown, clock };
      const templates = task.Templates.map((block) => new TaskTemplate(block, shared));
      await this.#untilRendered(templates, request);
      if (signal.aborted) return;
      this.#templates = templates;
    } catch (error) {
      throw new PrestartError(taskEvents.templateFailed(error), false, { cause: error });
    }
    const once = task.Templates.every(({ Once }) => Once === true);
    if (once) this.#answers.close();
    else void this.#follow();
    if (recovered && this.#dirty.size > 0) void this.#applyChangeModes();
  }

  async #untilRendered(templates: readonly TaskTemplate[], { note, signal }: PrestartRequest): Promise<void> {
    const { clock } = this.#deps;
    const waited = new AbortController();
    const stop = () => this.#changed.resolve();
    signal.addEventListener("abort", stop, { once: true });
    let reported = "";
    let mayReport = false;
    clock.after(MISSING_AFTER_MS, waited.signal).then(
      () => {
        mayReport = true;
        this.#changed.resolve();
      },
      () => undefined,
    );
    while (!signal.aborted) {
      this.#changed = Promise.withResolvers();
      const missing = this.#render(templates);
      if (missing.length === 0) break;
      this.#answers.throwIfRefused();
      const text = this.#describe(missing);
      if (mayReport && text !== reported) note(taskEvents.templateWaits(text));
      if (mayReport) reported = text;
      await this.#changed.promise;
    }
    waited.abort();
    signal.removeEventListener("abort", stop);
  }

  /** Writes the templates that have all their data. Returns the names of the queries that the others wait for. */
  #render(templates: readonly TaskTemplate[]): string[] {
    const queries = new Map<string, Query>();
    const missing = new Set<string>();
    for (const template of templates) {
      if (template.block.Once === true && this.#env.has(template)) continue;
      const rendering = template.render();
      for (const [name, query] of rendering.queries) queries.set(name, query);
      for (const name of rendering.missing) missing.add(name);
      if (rendering.text === undefined) continue;
      this.#env.set(template, template.variables(rendering.text));
      if (template.write(rendering.text)) this.#dirty.add(template);
    }
    this.#isStale = missing.size > 0;
    // Keep the old queries while a result is missing, because an incomplete rendering may not have reached them.
    this.#answers.follow(queries, missing.size > 0);
    return [...missing];
  }

  #describe(missing: readonly string[]): string {
    const shown = missing.toSorted().slice(0, MISSING_SHOWN_MAX);
    const lines = shown.map((name) => this.#answers.describe(name));
    const more = missing.length - shown.length;
    return more > 0 ? `${lines.join(", ")}, and ${more} more` : lines.join(", ");
  }

  #additions(): Additions {
    const variables = this.#templates.flatMap((template) => Object.entries(this.#env.get(template) ?? {}));
    return { templateEnv: Object.fromEntries(variables) };
  }

  async #follow(): Promise<void> {
    const { signal } = this.#closing;
    signal.addEventListener("abort", () => this.#changed.resolve(), { once: true });
    while (!signal.aborted) {
      await this.#changed.promise;
      await this.#debounce();
      if (signal.aborted) return;
      this.#renderAgain();
      await this.#applyChangeModes();
    }
  }

  /**
   * Debounces changes: waits for `wait.min` of quiet, but at most `wait.max`. The smallest values of all blocks win.
   */
  async #debounce(): Promise<void> {
    const { clock } = this.#deps;
    const waits = this.#templates.map(({ block: { Wait } }) => Wait);
    const minMs = Math.min(...waits.map((wait) => wait?.Min ?? WAIT.minNs)) / 1e6;
    const maxMs = Math.min(...waits.map((wait) => wait?.Max ?? WAIT.maxNs)) / 1e6;
    const deadlineMs = clock.monotonicMs() + maxMs;
    for (let isQuiet = false; !isQuiet && !this.#closing.signal.aborted; ) {
      this.#changed = Promise.withResolvers();
      const leftMs = Math.min(minMs, deadlineMs - clock.monotonicMs());
      if (leftMs <= 0) return;
      const done = new AbortController();
      const quiet = clock.after(leftMs, AbortSignal.any([done.signal, this.#closing.signal])).then(
        () => true,
        () => false,
      );
      isQuiet = await Promise.race([quiet, this.#changed.promise.then(() => false)]);
      done.abort();
    }
  }

  #renderAgain(): void {
    try {
      this.#render(this.#templates);
    } catch (error) {
      this.#request?.note(taskEvents.templateFailed(error));
    }
  }

  /** Applies the `change_mode` of the changed templates, after a random fraction of their splay. */
  async #applyChangeModes(): Promise<void> {
    const { clock, random } = this.#deps;
    const acting = [...this.#dirty].filter(({ block }) => block.ChangeMode !== "noop");
    const splayNs = Math.max(0, ...acting.map(({ block }) => block.Splay ?? SPLAY_NS));
    if (acting.length > 0) await clock.after((splayNs / 1e6) * random.fraction(), this.#closing.signal).catch(() => {});
    const task = this.#request?.task;
    // A task that is not running gets the changes at its next prestart or, if already past that, through `started`.
    if (this.#closing.signal.aborted || task?.isRunning !== true) return;
    const changed = [...this.#dirty];
    this.#dirty.clear();
    const modes = changed.map(({ block }) => block.ChangeMode || "restart");
    try {
      if (modes.includes("restart")) return await task.restart("Template with change_mode restart re-rendered");
      const signals = changed.filter(({ block }) => block.ChangeMode === "signal");
      for (const signal of new Set(signals.map(({ block }) => block.ChangeSignal || "SIGHUP"))) {
        await task.signal(signal, "Template re-rendered");
      }
    } catch (error) {
      // Ignore the error if the task has just exited by itself: its next start sees the new files.
      if (task.isRunning) task.fail(taskEvents.templateFailed(error));
    }
    await this.#runScripts(changed.flatMap(({ block }) => (block.ChangeMode === "script" ? scriptOf(block) : [])));
  }

  #firstScripts(): readonly ChangeScript[] {
    const scripts = this.#templates.flatMap(({ block }) => (block.ChangeMode === "script" ? scriptOf(block) : []));
    return scripts.filter(({ RunOnFirstRender }) => RunOnFirstRender);
  }

  async #runScripts(scripts: readonly ChangeScript[]): Promise<void> {
    await Promise.all(scripts.map((script) => this.#runScript(script)));
  }

  async #runScript({ Command, Args, Timeout, FailOnError }: ChangeScript): Promise<void> {
    const { task, note } = this.#request as PrestartRequest;
    const shown = `${Command} with arguments [${Args.join(" ")}]`;
    const problem = await task
      .run([Command, ...Args], (Timeout ?? SCRIPT_TIMEOUT_NS) / 1e6)
      .then((code) => (code === 0 ? undefined : `it exited with code: ${code}`), messageOf);
    if (this.#closing.signal.aborted) return;
    if (problem === undefined)
      return note(taskEvents.hookMessage(`Template successfully ran script ${shown}. Exit code: 0`));
    note(taskEvents.stepFailed("template", `script ${shown} failed: ${problem}`));
    if (FailOnError) task.fail(taskEvents.templateFailed("change_script failed, task is being killed"));
  }
}

function wouldChange(template: TaskTemplate): boolean {
  try {
    const { text } = template.render();
    return text === undefined || !template.hasText(text);
  } catch {
    // A failed rendering leaves the file unchanged.
    return false;
  }
}

function scriptOf({ ChangeScript }: { readonly ChangeScript: ChangeScript | undefined }): ChangeScript[] {
  return ChangeScript === undefined ? [] : [ChangeScript];
}
