// `/etc/resolv.conf` and `/etc/hosts` of a task that has a root of its own.
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { quote } from "@steppe/model";
import { readIfThere } from "../read-if-there.ts";
import { DriverError, type GroupNetwork, type Mount, type TaskContext } from "./driver.ts";

const LOCAL_HOSTS = ["127.0.0.1 localhost", "::1 localhost ip6-localhost ip6-loopback"];

/** Mounts a resolv.conf if the group's network has DNS settings. Omitted settings come from the host's file. */
export function resolverMounts(context: TaskContext): Mount[] {
  if (context.dns === undefined) return [];
  const { servers, searches, options } = context.dns;
  const ofHost = (readIfThere("/etc/resolv.conf") ?? "").split("\n");
  const part = (keyword: string, values: readonly string[]) =>
    values.length === 0 ? ofHost.filter((it) => it.startsWith(keyword)) : values.map((it) => `${keyword} ${it}`);
  const joined = (words: readonly string[]) => (words.length === 0 ? [] : [words.join(" ")]);
  const lines = [part("nameserver", servers), part("search", joined(searches)), part("options", joined(options))];
  return [fileMount(context, "resolv.conf", lines.flat())];
}

/** Mounts /etc/hosts for a container in its group's network. Each of `extraHosts` is `name:address`. */
export function hostsMount(context: TaskContext, network: GroupNetwork, extraHosts: readonly string[] = []): Mount {
  const extra = extraHosts.map((entry) => {
    const [, name, address] = /^([^\s:=]+)[:=](\S+)$/.exec(entry) ?? [];
    if (name === undefined) throw new DriverError(`extra_hosts must be "name:address", not ${quote(entry)}`, false);
    return `${address} ${name}`;
  });
  const own = network.hostname ? [`${network.address || "127.0.0.1"} ${network.hostname}`] : [];
  return fileMount(context, "hosts", [...LOCAL_HOSTS, ...own, ...extra]);
}

function fileMount({ supervisorDir, taskName }: TaskContext, name: string, lines: readonly string[]): Mount {
  const hostPath = join(supervisorDir, `${taskName}.${name}`);
  writeFileSync(hostPath, `${lines.join("\n")}\n`);
  chmodSync(hostPath, 0o644);
  return { hostPath, taskPath: `/etc/${name}`, readOnly: false, propagation: "private" };
}
