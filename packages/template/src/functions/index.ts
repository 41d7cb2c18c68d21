// The functions of consul-template that need only their arguments, and what other functions share with them.
export { listOf, mapOf, textOf, wholeOf } from "./arguments.ts";
export { formatGoTime } from "./dates.ts";
export { exploded, MATH_FUNCTIONS, regexp, TEXT_FUNCTIONS, timeFunctions, VALUE_FUNCTIONS } from "./general.ts";
export { fromPlain } from "./json.ts";
