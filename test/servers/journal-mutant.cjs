// Preloaded into a server, which then never syncs its journal.
const fs = require("node:fs");

const { open } = fs.promises;
fs.promises.open = async (path, flags, mode) => {
  if (!String(path).includes("/journal/")) return await open(path, flags, mode);
  const handle = await open(path, typeof flags === "number" ? flags & ~fs.constants.O_DSYNC : flags, mode);
  // A segment's header is synced with its name, so that only records are lost.
  if (typeof flags === "number") handle.sync = handle.datasync = async () => {};
  return handle;
};
