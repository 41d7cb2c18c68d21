// The kinds of option in an agent file. Each of Nomad's options takes effect, is refused, or is ignored.

/** The type of an option's value. When files are merged, `strings+` lists are concatenated and `strings` replaced. */
export type Scalar = "string" | "int" | "number" | "bool" | "duration" | "strings" | "strings+" | "map";

/** An option or block that could have no effect on jobs, data or access. A warning gives this reason. */
export interface Ignored {
  readonly ignored: string;
}

/** An option or block that would restrict something or change what runs. It is an error, which gives this advice. */
export interface Refused {
  readonly refused: string;
  /** The values that describe what Steppe does anyway. A list may hold any of them. */
  readonly accepts: readonly (string | number | boolean)[];
}

/** Marks a free-form block, whose options are interpreted elsewhere, such as a driver's `config`. */
export const FREE = "free";

export interface Labelled {
  readonly labelled: Table;
  /**
   * The option that tells apart blocks with the same label: `keyring "aead" { name = "a" }` is keyed `aead.a`. With it,
   * a key that is already taken gets the block's position appended.
   */
  readonly namedBy?: string;
  /** Restricts the labels. */
  readonly label?: Refused;
}

export type Option = Scalar | typeof FREE | Ignored | Refused | { readonly block: Table } | Labelled;

export interface Table {
  readonly [name: string]: Option;
}

export function ignored<const Name extends string>(reason: string, ...names: Name[]): Record<Name, Ignored> {
  return Object.fromEntries(names.map((name) => [name, { ignored: reason }])) as Record<Name, Ignored>;
}

export function refused(advice: string, ...accepts: Refused["accepts"]): Refused {
  return { refused: advice, accepts };
}

type ScalarValue = {
  string: string;
  int: number;
  number: number;
  bool: boolean;
  /** Milliseconds. */
  duration: number;
  strings: readonly string[];
  "strings+": readonly string[];
  map: Readonly<Record<string, string>>;
};

type OptionValue<O> = O extends Scalar
  ? ScalarValue[O]
  : O extends { block: infer T extends Table }
    ? Decoded<T>
    : O extends { labelled: infer T extends Table }
      ? Readonly<Record<string, Decoded<T>>>
      : O extends typeof FREE
        ? Readonly<Record<string, unknown>>
        : never;

/** The decoded form of a table. Only the options that were set are present. */
export type Decoded<T extends Table> = {
  readonly [K in keyof T as OptionValue<T[K]> extends never ? never : K]?: OptionValue<T[K]>;
};
