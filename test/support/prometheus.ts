// A real Prometheus that scrapes agents as docs/reference/metrics.md advises, only more often.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort, releasePort } from "@steppe/log/internal";
import { expect } from "vitest";
import { call, type Json } from "./api.ts";
import { Process } from "./process.ts";

export type Labels = Readonly<Record<string, string>>;

export interface Prometheus extends AsyncDisposable {
  /** The labels of each series that the expression has now. An alert fires if it has any. */
  query(expression: string): Promise<Labels[]>;
  /** Deletes the samples so far, which stands for the time that it takes a range such as `[5m]` to pass. */
  forget(): Promise<void>;
}

/** Does not wait for the first scrape. */
export async function startPrometheus(
  folder: string,
  agents: readonly { readonly port: number; readonly region: string }[],
): Promise<Prometheus> {
  const [file, port] = [join(folder, "prometheus.yaml"), await freePort()];
  const job = {
    job_name: "steppe",
    scrape_interval: "1s",
    metrics_path: "/v1/metrics",
    params: { format: ["prometheus"] },
    static_configs: agents.map((it) => ({ targets: [`127.0.0.1:${it.port}`], labels: { region: it.region } })),
  };
  writeFileSync(file, JSON.stringify({ scrape_configs: [job] }));
  const process = new Process("prometheus", "prometheus", [
    `--config.file=${file}`,
    `--storage.tsdb.path=${join(folder, "prometheus")}`,
    `--web.listen-address=127.0.0.1:${port}`,
    "--web.enable-admin-api",
  ]);
  const ask = async (path: string, params: Labels) => {
    const url = `http://127.0.0.1:${port}/api/v1/${path}?${new URLSearchParams(params)}`;
    const { status, text, body } = await call("POST", url);
    expect(status, text).toBeLessThan(300);
    return body;
  };
  return {
    query: async (query) => (await ask("query", { query })).data.result.map(({ metric }: Json) => metric),
    forget: () => ask("admin/tsdb/delete_series", { "match[]": '{job="steppe"}', end: new Date().toISOString() }),
    async [Symbol.asyncDispose]() {
      await process.kill();
      releasePort(port);
    },
  };
}
