export { Access, denied } from "./access.ts";
export type { Scope } from "./capabilities.ts";
export { describeRules, parseRules, type Rule, variableName } from "./rules.ts";
