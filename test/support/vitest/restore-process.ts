// The gate's files of one directory share a process, so each leaves it as it found it.
import { afterAll, vi } from "vitest";

const found = { ...process.env };

afterAll(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  for (const name of Object.keys(process.env)) if (!Object.hasOwn(found, name)) delete process.env[name];
  Object.assign(process.env, found);
});
