import type { ResponseOf } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { secondsOf } from "../../duration.ts";
import { flag } from "../../flag.ts";
import { print, shortId, tableOf } from "../../output/print.ts";
import { formatTime } from "../../output/time.ts";

const VERBOSE_FLAGS = { verbose: flag.switch("Show full IDs.") };

export const list = apiCommand({
  usage: "operator root keyring list [options]",
  description: "Lists the root keys, which encrypt variables and sign workload identities.",
  flags: VERBOSE_FLAGS,
  async run({ api, flags }) {
    print(keyTable(await api.call("GET /v1/operator/keyring/keys"), flags.verbose));
    return 0;
  },
});

export const rotate = apiCommand({
  usage: "operator root keyring rotate -now|-prepublish DURATION [options]",
  description: "Rotates the root key by creating a new one.",
  flags: {
    now: flag.switch("Activate the new key immediately."),
    prepublish: flag.text("DURATION", "Publish the new key now, and activate it after this duration."),
    full: flag.switch("Also re-encrypt all variables with the new key, in the background."),
    ...VERBOSE_FLAGS,
  },
  maxNames: 0,
  async run({ api, flags: { now, prepublish, full, verbose } }) {
    if (now === (prepublish !== undefined)) throw new UsageError("exactly one of -now and -prepublish is required");
    const publish_time =
      prepublish && BigInt(Date.now() + Math.round(secondsOf("prepublish", prepublish) * 1000)) * 1_000_000n;
    const query = { full: full || undefined, publish_time: publish_time || undefined };
    print(keyTable([(await api.call("PUT /v1/operator/keyring/rotate", { query })).Key], verbose));
    return 0;
  },
});

export const remove = apiCommand({
  usage: "operator root keyring remove [options] KEY",
  description: "Removes an inactive root key. KEY is the full key ID.",
  flags: {
    force:
      flag.switch(`Remove the key even if it is in use. Variables that it encrypted become unreadable, and identities that it
    signed become invalid.`),
  },
  maxNames: 1,
  async run({ api, flags, names: [id] }) {
    if (id === undefined) throw new UsageError("KEY is required");
    await api.call("DELETE /v1/operator/keyring/key/{id}", { id, query: { force: flags.force || undefined } });
    print(`Removed encryption key ${id}`);
    return 0;
  },
});

function keyTable(keys: ResponseOf<"GET /v1/operator/keyring/keys">, verbose: boolean): string {
  return tableOf(keys, [
    ["Key", (it) => shortId(it.KeyID, verbose)],
    ["State", (it) => it.State],
    ["Create Time", (it) => formatTime(it.CreateTime)],
    ["Publish Time", (it) => (it.PublishTime > 0 ? formatTime(it.PublishTime) : undefined)],
  ]);
}
