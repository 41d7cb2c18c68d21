import type { Span } from "@steppe/proto";

/**
 * A service of the contract as a plain object of functions: what a handler calls, whether the
 * work is done here or by a server of another region. `D` is a definition that
 * `npm run setup` makes (`JobsDefinition`, …). Failures are `SteppeError`. A stream of answers lasts
 * until the call's signal aborts, and is not bound to the call's time.
 */
export type Service<D extends ServiceDefinition> = {
  readonly [Method in keyof D["methods"]]: (
    request: MessageOf<D["methods"][Method]["requestType"]>,
    call: Call,
  ) => D["methods"][Method]["responseStream"] extends true
    ? AsyncIterable<MessageOf<D["methods"][Method]["responseType"]>>
    : Promise<MessageOf<D["methods"][Method]["responseType"]>>;
};

/** What accompanies every call. */
export interface Call {
  /** Aborts when the client went away or the server is closing. */
  readonly signal: AbortSignal;
  /** Milliseconds that the caller will wait at most, beyond any time a blocking query asks for. */
  readonly timeoutMs: number;
  /** The size of the request as it arrived. */
  readonly bytes?: number | undefined;
  /** What the caller may do: lists show no more. Absent where access control is off: everything. */
  readonly access?: CallerAccess | undefined;
  /** The span of a write in this process. */
  readonly span?: Span | undefined;
  /** Only a call over HTTP has this. Resolves once the response is sent, or the client has gone. */
  httpExchange?(): Promise<HttpExchange>;
}

export interface HttpExchange {
  readonly method: string;
  /** Such as `/v1/job/{id}`. */
  readonly route: string;
  readonly path: string;
  readonly scheme: string;
  /** Undefined if no response was sent. */
  readonly status: number | undefined;
}

/** The part of `Access` that services look at. */
export interface CallerAccess {
  /** Whether any of the capabilities is there on what is named. */
  allows(scope: string, name: string, ...anyOf: readonly string[]): boolean;
  /** Whether there is any capability on what is named. */
  knows(scope: string, name: string): boolean;
  /** Throws `permission-denied`, and says what is missing, unless one of the capabilities is there. */
  require(scope: string, name: string, ...anyOf: readonly string[]): void;
  /** Whether there is any capability at all. */
  readonly allowsAnything: boolean;
  readonly isManagement: boolean;
  /** Other regions do not know the caller: it has a local token, or the identity of a task. */
  readonly isLocal: boolean;
  /** Of the caller's token, if it has one. */
  readonly accessorId?: string | undefined;
}

export interface ServiceDefinition {
  readonly name: string;
  readonly fullName: string;
  readonly methods: Readonly<
    Record<
      string,
      {
        readonly name: string;
        readonly requestType: MessageType;
        readonly requestStream: boolean;
        readonly responseType: MessageType;
        readonly responseStream: boolean;
      }
    >
  >;
}

interface MessageType {
  // biome-ignore lint/suspicious/noExplicitAny: the message is inferred from it below
  encode(message: any, writer?: any): { finish(): Uint8Array };
  // biome-ignore lint/suspicious/noExplicitAny: see above
  decode(input: any, length?: number): any;
}

type MessageOf<T extends MessageType> = ReturnType<T["decode"]>;
