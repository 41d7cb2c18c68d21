import { SteppeError } from "@steppe/model";
import { TransportFailure } from "./transport-failure.ts";

/** Whether the server cannot serve now, as when it is starting or cut off from the log, so another may be tried. */
export function isCutOff(error: unknown): error is SteppeError {
  return error instanceof SteppeError && error.code === "no-quorum";
}

/**
 * Streams from the first server that responds. Losing that server after its first message fails the stream, because
 * only the consumer knows where to resume.
 */
export async function* firstThatStreams<Server>(
  servers: Iterable<Server>,
  open: (server: Server) => AsyncIterable<object>,
  none: (cause: TransportFailure | SteppeError | undefined) => Error,
): AsyncGenerator<object, void> {
  let last: TransportFailure | SteppeError | undefined;
  for (const server of servers) {
    let began = false;
    try {
      for await (const message of open(server)) {
        began = true;
        yield message;
      }
      return;
    } catch (error) {
      if (!(error instanceof TransportFailure) && !isCutOff(error)) throw error;
      if (began)
        throw new SteppeError("no-leader", "lost the connection to the server that was sending this stream", {
          cause: error,
        });
      last = error;
    }
  }
  throw none(last);
}
