import { outputContract } from "./contract.ts";

const shell = (script: string) => ({ command: "/bin/sh", args: ["-c", script] });

outputContract({ raw_exec: shell, exec: shell });
