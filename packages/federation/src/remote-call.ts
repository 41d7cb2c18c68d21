import { type Call, SteppeError } from "@steppe/model";
/** An API method's name, and the protobuf codecs of its request and response. */
export interface MethodContract<Request, Response> {
  /** Such as `jobs.register`. Queued writes store it, so it never changes. */
  readonly name: string;
  readonly requestType: Codec<Request>;
  readonly responseType: Codec<Response>;
}

export interface Codec<Message> {
  create(): Message;
  encode(message: Message): { finish(): Uint8Array };
  decode(bytes: Uint8Array): Message;
}

/** A call for another region, which may be unreachable. */
export interface RemoteCall<Request, Response> {
  readonly region: string;
  readonly method: MethodContract<Request, Response>;
  readonly request: Request;
  readonly call: Call;
  /** Forwards a request to the region. */
  send(request: Request): Promise<Response>;
}

/** Whether the error means that no server of a region responded. */
export function isUnreachable(error: unknown): boolean {
  return error instanceof SteppeError && ["no-path-to-region", "no-leader", "timeout"].includes(error.code);
}
