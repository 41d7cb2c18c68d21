// Where the bytes of a user's file or request become text.
import { SteppeError } from "../errors.ts";

export interface Utf8Options {
  /** What the error advises. Default: "save it as UTF-8". */
  readonly remedy?: string;
  /** For a value that is passed on, not parsed. Default: a leading byte order mark is dropped. */
  readonly keepsBom?: boolean;
  /** For a format whose comments may have any bytes: a wrong byte becomes U+FFFD. */
  readonly isLenient?: boolean;
}

/** `name` is the subject of the error's sentence, such as a file's path. Throws `invalid` unless the bytes are UTF-8. */
export function decodeUtf8(bytes: Uint8Array, name: string, options?: Utf8Options): string {
  return utf8Decoder(name, options)(bytes);
}

/** Like `decodeUtf8`, for bytes that arrive in chunks. */
export function utf8Decoder(
  name: string,
  { remedy = "save it as UTF-8", keepsBom = false, isLenient = false }: Utf8Options = {},
): (chunk?: Uint8Array, hasMore?: boolean) => string {
  const decoder = new TextDecoder("utf-8", { fatal: !isLenient, ignoreBOM: keepsBom });
  return (chunk, hasMore = false) => {
    try {
      return decoder.decode(chunk, { stream: hasMore });
    } catch (cause) {
      // Any other error says that the text is too long for a string.
      if (!(cause instanceof TypeError)) throw cause;
      throw new SteppeError("invalid", `${name} is not UTF-8 text; ${remedy}`, { cause });
    }
  };
}
