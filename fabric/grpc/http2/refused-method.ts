/** Answers calls of methods that do not exist. */
import type { Call, CallHandler, Method } from './call.ts';
import type { GrpcStatus } from './grpc-status.ts';

/** Characters of an unknown path that the response repeats. */
const pathLengthMax = 256;

const ignored: CallHandler = { onMessage() {}, onHalfClose() {} };

/** `path`: undefined if the headers of the request are too large. `methods`: the paths that exist. */
export function refusedMethod(path: string | undefined, methods: Iterable<string>): Method {
  const status: GrpcStatus =
    path === undefined
      ? { code: 'ResourceExhausted', details: 'the headers are too large' }
      : {
          code: 'Unimplemented',
          details: explain(path.slice(0, pathLengthMax), [...methods]),
        };
  return {
    serve(call: Call): CallHandler {
      call.end(status);
      return ignored;
    },
    onStart: () => () => {},
    onReceived() {},
    onSent() {},
  };
}

function explain(path: string, methods: readonly string[]): string {
  const slash = path.lastIndexOf('/');
  const [service, method] = [path.slice(1, slash), path.slice(slash + 1)];
  if (!path.startsWith('/') || slash < 2) return `malformed method name: "${path}"`;
  const isKnown = methods.some((known) => known.startsWith(`/${service}/`));
  return isKnown ? `unknown method ${method} for service ${service}` : `unknown service ${service}`;
}
