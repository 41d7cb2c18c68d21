// Describes the JSON of HTTP bodies and parameters. The OpenAPI document and the client's types are made from it. Most
// bodies are a message of the contract; a shape says only how a body differs from its message.

/** A string names a message of the contract, or a `Scalar`. */
export type Shape =
  | Scalar
  | (string & {})
  | ObjectShape
  | { readonly list: Shape }
  | { readonly map: Shape }
  | { readonly anyOf: readonly Shape[]; readonly name?: string }
  | { readonly values: readonly string[] };

/** `time` is RFC 3339 text, `flag` a parameter that is true whatever its value, and `struct` any JSON object. */
export type Scalar = "string" | "bool" | "int64" | "double" | "time" | "unixNanos" | "flag" | "struct" | "null";

/** Without a description, a field has that of the message's field of the same name. */
export type Described = readonly [shape: Shape, description?: string];

export type FieldShapes = Readonly<Record<string, Described>>;

export interface ObjectShape {
  /** Of its schema and its type. Without a name, the shape is spelled out wherever it is used. */
  readonly name?: string;
  readonly description?: string;
  /** The message whose fields the object has. With `only`, it defaults to the method's request or response. */
  readonly of?: string;
  readonly only?: readonly string[];
  readonly without?: readonly string[];
  /** Fields of the message that can be null here, unlike elsewhere. */
  readonly nullable?: readonly string[];
  /** Further or changed fields. A name that ends in `?` is that of a field that can be absent. */
  readonly fields?: FieldShapes;
  /** The fields that a request must have. All others are optional there. */
  readonly needs?: readonly string[];
}

/** Describes a query parameter. A string is the description of a text parameter. */
export type ParamDocs = string | Described;

/** The response of a route that succeeds. With neither `json` nor `raw`, it has no body. */
export interface Returns {
  /** Default 200. */
  readonly status?: number;
  readonly json?: Shape;
  /** The body is a sequence of `json` values. */
  readonly isStream?: true;
  /** The media types of a body that is not JSON. */
  readonly raw?: readonly string[];
  /** The parameters with which the body is plain text instead of `json`. */
  readonly textWith?: Readonly<Record<string, string>>;
  /** Describes the error statuses whose body is JSON instead of a message. Their shape defaults to `json`. */
  readonly failures?: Readonly<Record<number, readonly [description: string, shape?: Shape]>>;
}

export const orNull = (shape: Shape): Shape => ({ anyOf: [shape, "null"] });

export const STRINGS: Shape = { list: "string" };
export const STRING_MAP: Shape = { map: "string" };

/** The body of a request that is the message `of`, which must have the fields `needs`. */
export function needing(of: string, ...needs: string[]): ObjectShape {
  return { name: of, of, needs };
}

/** Stands for a request body that is not JSON. */
export const BYTES = "application/octet-stream";
