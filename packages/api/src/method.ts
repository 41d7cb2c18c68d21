// The declaration of an API method. Routes, the OpenAPI document, access checks, paging and all cross-region behaviour
// are derived from it. A field is optional only if omitting it is always safe, so forgetting any other field is a
// compile error.
import type { MethodContract, RegionResponse, RegionsAsked } from "@steppe/federation";
import type { Call, RegionServices } from "@steppe/model";
import type { StateView } from "@steppe/state";
import type { AccessRule } from "./access/rules.ts";
import type { ListCall, ReadCall, WriteCall } from "./calls.ts";
import type { Bindings } from "./http/binding.ts";
import type { Paging } from "./lists/paging.ts";
import type { ApiRequest, ApiResponse, RowOf, RowsField } from "./messages.ts";
import type { Region } from "./region.ts";

/** The declarations of all methods of a service. A method is a write exactly if its request has write options. */
export type Methods<Service extends keyof RegionServices> = {
  readonly [Name in keyof RegionServices[Service]]: DeclarationOf<RegionServices[Service][Name]>;
};

type DeclarationOf<Signature> = Signature extends (request: infer Request, call: Call) => infer Result
  ? Result extends AsyncIterable<infer Response>
    ? StreamMethod<Request, Response>
    : "Write" extends keyof Request
      ? WriteMethod<Request, Awaited<Result>>
      :
          | ReadMethod<Request, Awaited<Result>>
          | ListMethod<Request, Awaited<Result>>
          | RelayMethod<Request, Awaited<Result>>
  : never;

interface Declaration<Request, Response> {
  readonly summary: string;
  /** Checked before the handler runs. A list handler must also filter out objects that the caller may not see. */
  readonly access: AccessRule<Request>;
  /** `false`: no route is generated. Only other agents, or custom routes in the `http` package, call the method. */
  readonly http: Bindings<Request, Response>;
}

/**
 * `fromReplica`: another region may serve a stale read from its read replica of this region. A read replica has only
 * the state, so the handler gets no `Region` argument there.
 */
type ReadHandler<Request, Response, Given> =
  | { readonly fromReplica: true; handle(request: Request, call: Given, region?: Region): Promise<Response> }
  | { readonly fromReplica: false; handle(request: Request, call: Given, region: Region): Promise<Response> };

export type ReadMethod<Request, Response> = Declaration<Request, Response> &
  ReadHandler<Request, Response, ReadCall> & {
    readonly kind: "read";
    /** How `region=*` combines the regions' responses. `false`: `region=*` is rejected. */
    readonly merged:
      | false
      | ((answers: readonly RegionResponse<Response>[], request: Request) => Omit<Response, "Meta">);
  };

/** A read that returns only rows. If a response has more, such as whether the parent exists, use a plain read. */
export type ListMethod<Request, Response> = Declaration<Request, Response> &
  ReadHandler<Request, Response, ListCall<Response>> & {
    readonly kind: "list";
    /** The field of the response that holds the rows. */
    readonly rows: RowsField<Response>;
    /** `false`: the list is returned whole and unfiltered, in the handler's order. */
    readonly paging: Paging<RowOf<Response>> | false;
    /** Whether `region=*` lists the rows of all regions, in the order and pages of `paging`. */
    readonly merged: boolean;
  };

export interface WriteMethod<Request, Response> extends Declaration<Request, Response> {
  readonly kind: "write";
  /**
   * Whether `?queue=` can queue the write for an unreachable region; `subject` names the object that it changes. Must
   * be `false` for requests with secrets, which would be stored in the log of a region that has no use for them.
   */
  readonly queueable: { subject(request: Request): string } | false;
  /** Whether the write is forwarded to the authoritative region when access control is on. */
  readonly authoritative: Authoritative<Request, Response> | false;
  /**
   * Whether this request may skip catching up with the log before the write. The handler must then propose only one
   * command, have no effect before it, and read nothing but what `isStaleRead` in the `state` package checks for that
   * command: `apply` rejects the command if any of that has changed, and the write starts again.
   */
  isOptimistic?(request: Request, view: StateView): boolean;
  /** The handler does not write to the log, and may run on stale state if the replica cannot catch up. */
  readonly worksWithoutQuorum?: true;
  /** A retry with the same request ID does not get the first outcome, so the client never sends one. */
  readonly isUnrepeatable?: true;
  handle(request: Request, call: WriteCall, region: Region): Promise<Response>;
}

export interface Authoritative<Request, Response> {
  /** Whether this request changes something that all regions share. */
  when(request: Request, region: Region): boolean;
  /**
   * Blocks until the authoritative region's write is replicated back to the local region, so that the caller's
   * next request sees it.
   */
  readBack?(request: Request, call: ReadCall, response: Response, region: Region): Promise<unknown>;
}

/**
 * A method that passes data on to one agent, such as terminal input to the node agent that runs an `alloc exec`. The
 * request has query options, but unlike a read it must not be retried.
 */
export interface RelayMethod<Request, Response> extends Declaration<Request, Response> {
  readonly kind: "relay";
  handle(request: Request, call: Call, region: Region): Promise<Response>;
}

export interface StreamMethod<Request, Response> extends Declaration<Request, AsyncIterable<Response>> {
  readonly kind: "stream";
  /** How `region=*` merges the regions' streams. `false`: `region=*` is rejected. */
  readonly merged: false | ((regions: RegionsAsked, request: Request, call: Call) => AsyncIterable<Response>);
  handle(request: Request, call: Call, region: Region): AsyncIterable<Response>;
}

/** The fields that `methods.ts` adds to each declaration from the protobuf contract. */
interface InContract<Request, Response, Result> extends MethodContract<Request, Response> {
  /** Calls this method on the given region's services. */
  callOn(services: RegionServices, request: Request, call: Call): Result;
}

export type Unary<Request, Response> = InContract<Request, Response, Promise<Response>> &
  (
    | ReadMethod<Request, Response>
    | ListMethod<Request, Response>
    | WriteMethod<Request, Response>
    | RelayMethod<Request, Response>
  );

export type Streaming<Request, Response> = InContract<Request, Response, AsyncIterable<Response>> &
  StreamMethod<Request, Response>;

export type Method = Unary<ApiRequest, ApiResponse> | Streaming<ApiRequest, ApiResponse>;
