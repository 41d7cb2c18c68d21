// With default settings, a cluster changes nothing of the user's own project. For the commands of a chaos run, see
// `compose-commands.gate.test.ts`.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ContainerCluster } from "@steppe/cluster";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { newFolder } from "../chaos/databases/example.ts";
import { composeIn, prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";
import { userData } from "./user-data.ts";

const IDLE = { image: REDIS_IMAGE, stop_signal: "SIGKILL", command: ["sleep", "1000"] };
const FILES = ["/dir/row", "/file", "/bound/row", "/uploads/row"];
const IN_VOLUMES = ["/named/row", "/external/row"];

beforeAll(prepareCompose);

function writeProject(folder: string, project: object, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries({
    ...files,
    "compose.yaml": JSON.stringify({ name: "shop", ...project }),
  })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text, { mode: 0o755 });
  }
  onTestFinished(() => void composeIn(folder, "down", "--volumes"));
}

function start(compose: string): Promise<ContainerCluster> {
  const shape = { regions: ["eu"], natsNodes: 0, clients: 0, tls: false, logFolder: false } as const;
  return ContainerCluster.start({ ...shape, compose, composeRegions: { "*": "eu" } });
}

const write = (container: string, text: string, files: readonly string[]): string =>
  docker("exec", container, "sh", "-c", `echo ${text} | tee ${files.join(" ")}`);

test("the services write to copies of every kind of mount, whether the user's project runs or is stopped", async () => {
  const folder = newFolder();
  const bound = (name: string) => ({ driver_opts: { type: "none", o: "bind", device: join(folder, name) } });
  const binds = ["./dir:/dir", "./file:/file", "./public/uploads:/uploads", "./new:/new", "./conf:/conf:ro"];
  const services = {
    // Docker would fill `blank` with the image's /lib.
    db: { ...IDLE, volumes: [...binds, "bound:/bound", "blank:/lib:ro", "named:/named", "external:/external"] },
    heir: { ...IDLE, volumes_from: ["db"], volumes: ["./public:/public:ro"] },
  };
  const volumes = {
    bound: bound("bound"),
    blank: bound("blank"),
    named: { name: "own" },
    external: { external: true },
  };
  docker("volume", "create", "external");
  onTestFinished(() => void docker("volume", "rm", "external"));
  writeProject(folder, { services, volumes }, { file: "", "bound/row": "", "blank/row": "" });
  composeIn(folder, "up", "--detach");
  write("shop-db-1", "own", [...FILES, ...IN_VOLUMES]);
  for (const name of ["new", "conf", "blank/row"]) rmSync(join(folder, name), { recursive: true });

  for (const state of ["running", "stopped"]) {
    if (state === "stopped") composeIn(folder, "stop");
    const before = await userData(folder);

    await using cluster = await start(folder);

    const [db = "", heir = ""] = (await cluster.composeContainers()).map(({ name }) => name);
    expect(docker("exec", db, "cat", ...FILES), state).toBe("own\nown\nown\nown");
    const written = [...FILES, ...IN_VOLUMES, "/new/row"];
    write(db, "first", written);
    write(heir, "second", written);
    expect(docker("exec", db, "cat", ...written).split("\n"), state).toEqual(written.map(() => "second"));
    expect(docker("exec", heir, "cat", "/public/uploads/row"), state).toBe("second");
    await cluster.close();
    expect(await userData(folder), state).toEqual(before);
  }
});

test("a Traefik that has both a file and flags is refused, whether the user's own runs or is stopped", async () => {
  const folder = newFolder();
  // A stand-in, since the copy's Traefik must not start. `compose-traefik.release.test.ts` has the real one.
  const proxy = {
    ...IDLE,
    command: ["traefik", "--providers.docker.constraints", "Label(`com.docker.compose.project`,`shop`)"],
    labels: { "traefik.http.routers.app.rule": "Host(`app`)" },
    volumes: [
      "./traefik:/bin/traefik:ro",
      "./traefik.yml:/etc/traefik/traefik.yml:ro",
      `${process.env.DOCKER_HOST?.replace("unix://", "")}:/var/run/docker.sock`,
    ],
  };
  const files = { traefik: "#!/bin/sh\nexec sleep 1000", "traefik.yml": "providers: { docker: {} }" };
  writeProject(folder, { services: { proxy } }, files);
  const expectRefusal = async (reason: string): Promise<void> => {
    const before = await userData(folder);
    await expect(start(folder)).rejects.toThrow(reason);
    expect(await userData(folder)).toEqual(before);
  };

  composeIn(folder, "up", "--detach");
  await expectRefusal("shop-proxy-1 would route to the cluster's");
  composeIn(folder, "stop");
  await expectRefusal("proxy could route to your own containers");
});
