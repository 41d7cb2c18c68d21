/** An error with a code such as `EADDRINUSE`, like those of Node's sockets. */
export function codedError(message: string, code: string | undefined): NodeJS.ErrnoException {
  const error: NodeJS.ErrnoException = new Error(message);
  error.code = code;
  return error;
}
