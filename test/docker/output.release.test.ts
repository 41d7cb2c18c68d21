import { execFileSync } from "node:child_process";
import { afterAll, beforeAll } from "vitest";
import { outputContract } from "../node-agents/output/contract.ts";
import { findEngine } from "./engine.ts";
import { importSmallImage } from "./small-image.ts";

const IMAGE = "steppe-test/output:1";

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
});
afterAll(() => void execFileSync("docker", ["rmi", "-f", IMAGE]));

outputContract({ docker: (script) => ({ image: IMAGE, network_mode: "none", command: "sh", args: ["-c", script] }) });
