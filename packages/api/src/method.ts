// What is declared for each method of the contract. Routes, the OpenAPI document, access checks, paging and all that
// happens between regions follow from these declarations. A field is optional only where leaving it out is always
// safe: any other policy that was not decided does not compile.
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
  /** Checked before the handler runs. A handler that lists things also leaves out those that the caller may not see. */
  readonly access: AccessRule<Request>;
  /** `false`: only other agents call it, or routes of the `http` package that are more than one call. */
  readonly http: Bindings<Request, Response>;
}

/**
 * `fromReplica`: another region may serve a stale read from its read replica of this one. That has nothing but the state,
 * so there the handler is not given the `Region`.
 */
type ReadHandler<Request, Response, Given> =
  | { readonly fromReplica: true; handle(request: Request, call: Given, region?: Region): Promise<Response> }
  | { readonly fromReplica: false; handle(request: Request, call: Given, region: Region): Promise<Response> };

export type ReadMethod<Request, Response> = Declaration<Request, Response> &
  ReadHandler<Request, Response, ReadCall> & {
    readonly kind: "read";
    /** How `region=*` combines the regions' answers. `false`: it is refused. */
    readonly merged:
      | false
      | ((answers: readonly RegionResponse<Response>[], request: Request) => Omit<Response, "Meta">);
  };

/** A read whose response is its rows. One that says more, such as whether their owner exists, is a plain read. */
export type ListMethod<Request, Response> = Declaration<Request, Response> &
  ReadHandler<Request, Response, ListCall<Response>> & {
    readonly kind: "list";
    /** The field of the response that holds the rows. */
    readonly rows: RowsField<Response>;
    /** `false`: the list is given whole and unfiltered, in the handler's order. */
    readonly paging: Paging<RowOf<Response>> | false;
    /** Whether `region=*` lists the rows of all regions, in the order and pages of `paging`. */
    readonly merged: boolean;
  };

export interface WriteMethod<Request, Response> extends Declaration<Request, Response> {
  readonly kind: "write";
  /**
   * Whether `?queue=` lets it wait for an unreachable region; `subject` names the object that it changes. Never for
   * requests with secrets, which would be stored in the log of a region that has no use for them.
   */
  readonly queueable: { subject(request: Request): string } | false;
  /** Whether it is done in the authoritative region while access control is on. */
  readonly authoritative: Authoritative<Request> | false;
  /**
   * Whether this request may skip the catch-up that precedes a write. Its handler must have no effect before its one
   * command, and read nothing but what `isStaleRead` in the `state` package checks for that command.
   */
  isOptimistic?(request: Request, view: StateView): boolean;
  /** It does not write to the log, and runs on the replica as it is if that cannot catch up. */
  readonly worksWithoutQuorum?: true;
  handle(request: Request, call: WriteCall, region: Region): Promise<Response>;
}

export interface Authoritative<Request> {
  /** Whether this request changes something that all regions share. */
  when(request: Request, region: Region): boolean;
  /** A read of what was written. It blocks for a moment, so that the caller's next request here finds the change. */
  readBack?(request: Request, call: ReadCall): Promise<unknown>;
}

/** Passes data on to one agent. It has query options, but unlike a read it must not be repeated. */
export interface RelayMethod<Request, Response> extends Declaration<Request, Response> {
  readonly kind: "relay";
  handle(request: Request, call: Call, region: Region): Promise<Response>;
}

export interface StreamMethod<Request, Response> extends Declaration<Request, AsyncIterable<Response>> {
  readonly kind: "stream";
  /** How `region=*` joins the regions' streams. `false`: it is refused. */
  readonly merged: false | ((regions: RegionsAsked, request: Request, call: Call) => AsyncIterable<Response>);
  handle(request: Request, call: Call, region: Region): AsyncIterable<Response>;
}

/** A declaration joined with its place in the contract, as `methods.ts` does it. */
interface InContract<Request, Response, Result> extends MethodContract<Request, Response> {
  /** Calls this method of some region's services. */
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
