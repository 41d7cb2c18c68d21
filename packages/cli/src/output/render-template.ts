import { MILLISECOND } from "@steppe/model";
import { type Functions, goString, parseTemplate } from "@steppe/template";
import { sprigFunctions, zonedDateFunctions } from "@steppe/template/sprig";
import { type Shape, templateData } from "./template-data.ts";

const variable = (name: string): string => (Object.hasOwn(process.env, name) ? String(process.env[name]) : "");

/** Functions that `-t` templates have, but a task's templates do not. */
const ENVIRONMENT_FUNCTIONS: Functions = {
  sprig_env: (name) => variable(goString(name)),
  sprig_expandenv: (text) =>
    goString(text).replace(/\$(?:(\w+)|\{([^}]*)\})/g, (_, bare?: string, braced = "") => variable(bare ?? braced)),
};

/** Renders the Go template of the `-t` flag. */
export function renderTemplate(source: string, value: unknown, shape: Shape): string {
  const functions = {
    ...sprigFunctions(() => Date.now() * MILLISECOND),
    ...zonedDateFunctions(new Intl.DateTimeFormat().resolvedOptions().timeZone),
    ...ENVIRONMENT_FUNCTIONS,
  };
  return parseTemplate(source, { functions, isTrusted: true, zeroForMissingKey: false }).render(
    templateData(value, shape),
  );
}
