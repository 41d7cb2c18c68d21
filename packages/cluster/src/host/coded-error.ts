/** An error with a code such as `EADDRINUSE`, like those of Node's sockets. */
export function codedError(message: string, code: string | undefined): NodeJS.ErrnoException {
  const error: NodeJS.ErrnoException = new Error(message);
  if (code !== undefined) error.code = code;
  return error;
}
