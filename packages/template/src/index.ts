// The template language of Go's text/template, as job files use it, on values of JavaScript.
//
//   parseTemplate("Hello {{ .Name | upper }}", { functions }).render({ Name: "ops" })
//
// It reaches nothing but the data and the functions it is given, and gives up on work without end. Functions of
// consul-template and Sprig are behind the doors `functions` and `sprig`; the node agent adds those that read data.

export { bytesOf, goQuote, textOfBytes } from "./bytes.ts";
export { type Functions, TemplateError } from "./errors.ts";
export { sprintf, typeName } from "./format.ts";
export { parseTemplate, type Template, type TemplateOptions } from "./template.ts";
export { compare, floatText, GoMap, goString, isEqual, isTrue, kindOf, STRING, sortedEntries } from "./value.ts";
