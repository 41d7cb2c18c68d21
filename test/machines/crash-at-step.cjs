// For `node --require`. Kills every process of a test machine at the step whose number is in ~/steps-left, if that file
// exists. A step ends when a file is renamed or removed, or the roster commits: each leaves the disk in a new state.
const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { DatabaseSync } = require("node:sqlite");

const counter = `${process.env.HOME}/steps-left`;

function step(what) {
  if (!fs.existsSync(counter) || !/^(\/etc\/|\/var\/lib\/|roster)/.test(what)) return;
  const left = Number(fs.readFileSync(counter, "utf8")) - 1;
  if (left > 0) return fs.writeFileSync(counter, `${left}`);
  // Outside a test machine's own PID namespace, the signal below would reach every process.
  if (!fs.readFileSync("/proc/1/cmdline", "utf8").includes("boot.sh")) throw new Error("this is no test machine");
  fs.writeFileSync(`${process.env.HOME}/crashed-at`, what);
  fs.unlinkSync(counter);
  process.kill(-1, "SIGKILL");
  process.kill(process.pid, "SIGKILL");
}

function after(owner, name, describe) {
  const original = owner[name];
  owner[name] = function (...args) {
    const result = original.apply(this, args);
    const done = () => step(String(describe(...args)));
    return result instanceof Promise ? result.then(done) : done();
  };
}

after(fs, "renameSync", (_, to) => to);
after(fs.promises, "rename", (_, to) => to);
after(fs.promises, "rm", (path) => path);
after(DatabaseSync.prototype, "exec", (sql) =>
  sql === "COMMIT" && new Error().stack.includes("Roster") ? "roster" : "",
);
syncBuiltinESMExports();
