// Preloaded into the Node processes of a container cluster, whose wall clock is the host's and cannot be set.
// Shifts `Date` by the milliseconds in the file beside this one. Timers and monotonic time are not affected.
const { readFileSync } = require("node:fs");

const CACHE_MS = 100;
const realNow = Date.now;
let offsetMs = 0;
let readAtMs = -CACHE_MS;

function now() {
  if (performance.now() - readAtMs >= CACHE_MS) {
    readAtMs = performance.now();
    try {
      offsetMs = Number(readFileSync(`${__dirname}/clock-offset`, "utf8"));
    } catch {
      // A process that is out of file descriptors must still be able to tell the time.
    }
  }
  return realNow() + offsetMs;
}

Date.now = now;
globalThis.Date = new Proxy(Date, {
  construct: (target, args, newTarget) => Reflect.construct(target, args.length === 0 ? [now()] : args, newTarget),
  apply: () => new Date().toString(),
});
Date.prototype.constructor = Date;
