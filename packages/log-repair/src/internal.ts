// For tests of this and other packages. Nothing that ships imports this.

export { Fence } from "./rebuild/fence.ts";
export { NO_OTHERS } from "./rebuild/others.ts";
