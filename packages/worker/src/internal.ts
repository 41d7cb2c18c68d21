// For tests of this and other packages. Nothing that ships imports this.

export { Worker } from "./worker.ts";
