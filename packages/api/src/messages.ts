// The fields that the API's protobuf requests and responses have in common.
import type { QueryMeta, QueryOptions, WriteOptions } from "@steppe/proto";

export interface ApiRequest {
  readonly Query?: QueryOptions | undefined;
  readonly Write?: WriteOptions | undefined;
  /** Requests without `Query` or `Write`, such as status requests, carry these fields directly. */
  readonly Region?: string;
  readonly Forwarded?: boolean;
  readonly AuthToken?: string | undefined;
}

export interface ApiResponse {
  readonly Meta?: QueryMeta | undefined;
  readonly Index?: number;
}

/** The field of a list's response that holds its rows. */
export type RowsField<Response> = keyof Response &
  { [Field in keyof Response]: Response[Field] extends object[] ? Field : never }[keyof Response];

export type RowOf<Response> = Response[RowsField<Response>] extends (infer Row)[] ? Row : never;

/** The region that a request is for (empty: the local region), and whether it has been forwarded already. */
export function destinationOf(request: ApiRequest): { readonly region: string; readonly forwarded: boolean } {
  const { Region: region = "", Forwarded: forwarded = false } = request.Query ?? request.Write ?? request;
  return { region, forwarded };
}

export function tokenOf(request: ApiRequest): string {
  return (request.Query ?? request.Write ?? request).AuthToken ?? "";
}
