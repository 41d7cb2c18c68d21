import { own } from "@steppe/model";
import type { Task } from "@steppe/proto";
import type { Functions } from "@steppe/template";
import { textOf } from "@steppe/template/functions";
import type { Variables } from "../../drivers/interpolate.ts";

/** Template functions that read the task's variables and files. `read` throws outside the task's directories. */
export function environmentFunctions(task: Task, variables: Variables, read: (path: string) => string): Functions {
  const find = (name: unknown) => own(variables, textOf(name));
  return {
    env: (name) => find(name) ?? "",
    // Earlier releases gave the default for an empty variable too.
    envOrDefault: (name, other) => (task.InterpolatesAsNomad ? find(name) : find(name) || undefined) ?? textOf(other),
    file: (path) => read(textOf(path)),
    mustEnv: (name) => {
      const value = find(name);
      if (value === undefined) throw new Error(`missing environment variable ${JSON.stringify(textOf(name))}`);
      return value;
    },
  };
}
