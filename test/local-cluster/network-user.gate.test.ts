// The network of a cluster of processes for an ordinary user, who gets it through a user namespace.
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { chaosArguments } from "../support/dependent-service.ts";
import { home, processes, SMALL, steppe, useHome } from "./ordinary-user.ts";

useHome();

test("a service in us that needs one in eu fails under partition eu, and nothing is left", async () => {
  const { code, output } = await steppe(chaosArguments("partition eu"));

  expect(code, output).toBe(3);
  expect(output).toContain("502");
  await eventually(() => expect(processes()).toBe(""));
});

test("where user namespaces are denied, the run is refused with the remedy before anything starts", async () => {
  // Imitates how `unshare` fails under Ubuntu's default AppArmor policy.
  mkdirSync(join(home, "denied"));
  writeFileSync(
    join(home, "denied/unshare"),
    "#!/bin/sh\necho 'unshare: write failed /proc/self/uid_map: Operation not permitted'; exit 1",
  );
  chmodSync(join(home, "denied/unshare"), 0o755);
  const { code, output } = await steppe(chaosArguments("partition eu"), `${home}/denied:/usr/bin:/bin`);

  expect(code, output).toBe(1);
  expect(output).toMatch(/apparmor_restrict_unprivileged_userns=0.*-docker/);
  expect(output).not.toContain("Starting us");
});

test("where a user namespace has no capabilities, as under AppArmor, up gives the same remedy", async () => {
  mkdirSync(join(home, "powerless"));
  writeFileSync(join(home, "powerless/unshare"), '#!/bin/sh\nshift 3; exec /usr/bin/unshare --map-current-user "$@"', {
    mode: 0o755,
  });
  const { code, output } = await steppe(["cluster", "up", "-network", ...SMALL], `${home}/powerless:/usr/bin:/bin`);

  expect(code, output).toBe(1);
  expect(output).toMatch(/EPERM.*sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0/);
});
