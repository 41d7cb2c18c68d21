// Another client, who asks one short question after the other while a server does something large for somebody else. It
// has a thread of its own: what this process has to do for the large request does not count as the server's time.
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { BareConnection } from "./bare-connection.ts";

const PAUSE_MS = 1;

export class OtherClient implements AsyncDisposable {
  readonly #thread: Worker;

  /** Asks the agent at that address from now on. */
  static async open(http: string): Promise<OtherClient> {
    const client = new OtherClient(new Worker(import.meta.filename, { workerData: http }));
    await client.worstMs();
    return client;
  }

  private constructor(thread: Worker) {
    this.#thread = thread;
  }

  /** The longest that it waited for an answer since this was last called, with the one it waits for now. */
  worstMs(): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    this.#thread.once("message", resolve).once("error", reject);
    void promise.finally(() => this.#thread.off("error", reject)).catch(() => undefined);
    this.#thread.postMessage("worst");
    return promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#thread.terminate();
  }
}

async function ask(http: string): Promise<never> {
  let asked = false;
  parentPort?.on("message", () => (asked = true));
  const connection = await BareConnection.open(http);
  for (let worstMs = 0; ; ) {
    const fromMs = performance.now();
    const { head } = await connection.send("GET", "/v1/status/leader").ended;
    if (!head.startsWith("HTTP/1.1 200 ")) throw new Error(`/v1/status/leader was answered ${head}`);
    worstMs = Math.max(worstMs, performance.now() - fromMs);
    if (asked) {
      parentPort?.postMessage(worstMs);
      [asked, worstMs] = [false, 0];
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

if (!isMainThread) await ask(workerData as string);
