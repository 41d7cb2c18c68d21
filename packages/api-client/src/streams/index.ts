export { logs } from "./streams.ts";
