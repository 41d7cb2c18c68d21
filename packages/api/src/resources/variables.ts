import { variableName } from "@steppe/access";
import { type Call, quote, type Service, SteppeError } from "@steppe/model";
import type { Variable, VariableLock, VariablesDefinition } from "@steppe/proto";
import { foundAt, inNamespace, namespaceOf, type Reader, type VariableCipher, type Writer } from "@steppe/server";
import { variableKey } from "@steppe/state";
import { VARIABLES } from "../lists/listings.ts";
import { createPager } from "../lists/paging.ts";
import { variableStub } from "../lists/stubs.ts";

const VALID_PATH = /^[a-zA-Z0-9-_~/]{1,128}$/;
/** Where a lock does not say, as documented by Nomad; nanoseconds. */
const LOCK_TTL = 15e9;
const LOCK_DELAY = 15e9;
const LOCK_TTL_MIN = 10e9;
const LOCK_TTL_MAX = 86_400e9;
/** Of keys and values together. */
const BYTES_MAX = 65_536;

/** Variables of this region. */
export function createVariables(reader: Reader, writer: Writer, cipher: VariableCipher): Service<VariablesDefinition> {
  return {
    async get({ Query, Path }, call) {
      const key = { kind: "variable", id: variableKey(namespaceOf(Query), Path) } as const;
      const { value, meta } = await reader.read(Query, call, key, (view) => {
        const variable = view.variables.get(namespaceOf(Query), Path);
        return foundAt(view, "variables", variable?.ModifyIndex, variable);
      });
      return { Variable: value && { ...(await cipher.opened(value)), Lock: shownLock(value, call) }, Meta: meta };
    },

    async list({ Query: query }, call) {
      const wanted = inNamespace({ Namespace: namespaceOf(query) }, {});
      const { access } = call;
      const mayKnow = ({ Namespace, Path }: Variable) =>
        access?.allows("variables", variableName(Namespace, Path), "list") ?? true;
      const page = createPager(query, VARIABLES);
      const { value, meta } = await reader.read(query, call, { kind: "table", id: "variables" }, (view) => {
        const index = view.indexes.changedAt("variables");
        const found = page(
          view.variables.byKey.values(),
          (it) => wanted(it.Namespace) && it.Path.startsWith(query?.Prefix ?? "") && mayKnow(it),
        );
        return { changedAt: index, index, value: found };
      });
      return { Variables: value.items.map(variableStub), Meta: { ...meta, NextToken: value.next } };
    },

    async write({ Write, Variable: given, Delete, CheckIndex, ModifyIndex }, call) {
      if (given === undefined) throw new SteppeError("invalid", "variable must be specified");
      const variable = { ...given, Sealed: undefined, Namespace: given.Namespace || namespaceOf(Write) };
      if (!Delete) validate(variable);
      else checkPath(variable.Path);
      const value = { Variable: await logged(variable, !Delete, call), Delete, CheckIndex, ModifyIndex };
      const { Index, Conflict } = await writer.write(Write, call, { $case: "WriteVariable", value });
      const stored = reader.view.variables.get(variable.Namespace, variable.Path);
      if (Conflict) return { Variable: (await found(stored, call)) ?? { ...variable, Items: {} }, Conflict, Index };
      // Another write may have followed already: this one's answer is about this one.
      const { CreateIndex, CreateTime, ModifyTime } = stored ?? variable;
      const now = { CreateIndex, CreateTime, ModifyTime, ModifyIndex: Index, Lock: stored?.Lock };
      return { Variable: { ...variable, ...now }, Conflict, Index };
    },

    async lock({ Write, Variable: given, Operation, CheckIndex, ModifyIndex }, call) {
      if (given?.Lock === undefined) throw new SteppeError("invalid", "missing lock information");
      const Lock = { ...given.Lock, TTL: given.Lock.TTL || LOCK_TTL, LockDelay: given.Lock.LockDelay || LOCK_DELAY };
      const variable = { ...given, Sealed: undefined, Lock, Namespace: given.Namespace || namespaceOf(Write) };
      checkPath(variable.Path);
      checkSize(variable);
      if (Operation === "acquire") checkLock(Lock);
      else if (Lock.ID === "") throw new SteppeError("invalid", "missing lock ID");
      const value = {
        Variable: await logged(variable, Operation === "acquire", call),
        Operation,
        CheckIndex,
        ModifyIndex,
      };
      const { Index, Conflict } = await writer.write(Write, call, { $case: "LockVariable", value });
      const stored = reader.view.variables.get(variable.Namespace, variable.Path);
      if (Conflict || stored === undefined) return { Variable: await found(stored, call), Conflict, Index };
      const shown = mayRead(call, stored)
        ? await openedOrEmpty(stored)
        : { ...stored, Items: given.Items, Sealed: undefined };
      return { Variable: shown, Conflict, Index };
    },
  };

  /** As it goes into the log. A command that stores no items carries none, and so works without a key. */
  async function logged(variable: Variable, storesItems: boolean, call: Call): Promise<Variable> {
    if (!storesItems) return { ...variable, Items: {} };
    try {
      return await cipher.sealed(variable, call.signal);
    } catch (error) {
      if (!isKeyMissing(error)) throw error;
      // The keyring may just have been reset through another server.
      await reader.read(undefined, call, { kind: "table", id: "root-keys" }, (view) =>
        foundAt(view, "root-keys", undefined, undefined),
      );
      return await cipher.sealed(variable, call.signal);
    }
  }

  /** A lost key must not hide the outcome of a write: the caller needs its lock ID, or the index that it ran into. */
  async function openedOrEmpty(stored: Variable): Promise<Variable> {
    try {
      return await cipher.opened(stored);
    } catch (error) {
      if (!isKeyMissing(error)) throw error;
      return { ...stored, Items: {}, Sealed: undefined };
    }
  }

  /** What a write ran into. Its items are for those who may read them, and for nobody while it is locked. */
  async function found(stored: Variable | undefined, call: Call): Promise<Variable | undefined> {
    if (stored === undefined) return undefined;
    if (stored.Lock === undefined && mayRead(call, stored)) return await openedOrEmpty(stored);
    return { ...stored, Items: {}, Sealed: undefined, Lock: shownLock(stored, call) };
  }
}

function isKeyMissing(error: unknown): boolean {
  return error instanceof SteppeError && error.code === "refused";
}

function mayRead({ access }: Call, { Namespace, Path }: Variable): boolean {
  return access?.allows("variables", variableName(Namespace, Path), "read") ?? true;
}

/** Whoever knows the ID of a lock can release it: besides its holder, only a management token is told. */
function shownLock({ Lock }: Variable, { access }: Call): VariableLock | undefined {
  return Lock === undefined || access?.isManagement ? Lock : { ...Lock, ID: "" };
}

function validate(variable: Variable): void {
  const { Path, Items } = variable;
  checkPath(Path);
  if (Object.entries(Items).every(([key, value]) => key + value === "")) {
    throw new SteppeError("refused", "empty variables are invalid");
  }
  checkSize(variable);
}

function checkSize({ Items }: Variable): void {
  const bytes = Object.entries(Items).reduce((sum, [key, value]) => sum + Buffer.byteLength(key + value), 0);
  if (bytes > BYTES_MAX) throw new SteppeError("refused", "variables are limited to 64KiB in total size");
}

function checkLock({ TTL, LockDelay }: VariableLock): void {
  if (LockDelay < 0) throw new SteppeError("invalid", "lock delay must be positive");
  if (TTL >= LOCK_TTL_MIN && TTL <= LOCK_TTL_MAX) return;
  throw new SteppeError("invalid", "lock TTL must be between 10s and 24h0m0s");
}

function checkPath(path: string): void {
  if (path === "") throw new SteppeError("refused", "variable requires path");
  if (!VALID_PATH.test(path)) throw new SteppeError("refused", `invalid path ${quote(path)}`);
  const [root, section] = path.split("/");
  if (root !== "nomad") return;
  if (section === undefined || section === "") {
    throw new SteppeError(
      "refused",
      `${quote(path)} is a reserved top-level directory path, but you may write variables at "nomad/jobs", "nomad/job-templates", or below`,
    );
  }
  if (section === "jobs" || section === "job-templates") return;
  throw new SteppeError(
    "refused",
    `only paths at "nomad/jobs" or "nomad/job-templates" and below are valid paths under the top-level directory "nomad"`,
  );
}
