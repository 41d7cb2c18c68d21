import { readFile, statfs } from "node:fs/promises";
import { arch, networkInterfaces, platform, release, version } from "node:os";

const MIB = 1024 * 1024;

/** The body of /v1/agent/host. The environment is left out, because it may contain secrets. */
export async function hostFacts(agentId: string, dataDir: string): Promise<object> {
  return {
    AgentID: agentId,
    HostData: {
      OS: `${platform()} ${release()} ${arch()} ${version()}`,
      Network: Object.entries(networkInterfaces()).map(([name, addresses = []]) => ({
        name,
        address: addresses.map(({ cidr, address }) => cidr ?? address).join(" "),
      })),
      ResolvConf: await textOf("/etc/resolv.conf"),
      Hosts: await textOf("/etc/hosts"),
      Environment: {},
      Disk: await diskOf(dataDir),
    },
  };
}

/** Returns "" if the file cannot be read; not every operating system has it. */
async function textOf(file: string): Promise<string> {
  return await readFile(file, "utf8").catch(() => "");
}

async function diskOf(path: string): Promise<object> {
  if (path === "") return {};
  const { bsize, blocks, bfree } = await statfs(path);
  return {
    [path]: { DiskMB: Math.floor((bsize * blocks) / MIB), UsedMB: Math.floor((bsize * (blocks - bfree)) / MIB) },
  };
}
