/**
 * The size of requests. Operators can raise the limit of the service, and a gateway closes the
 * connection at a request above it. The client would send that request again for ever, so it asks for
 * the limit before each request that exceeds the default.
 */
import { type JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { codes, frameBytesMax, opcodes } from '../wire/protocol.ts';
import { CoordinationError } from './types.ts';

type Content = { readonly path?: string; readonly body: JuteWriter };

/** Frame header, and the fields of `once`. */
const overheadBytes = 28;

export const isLarge = ({ body }: Content): boolean => body.length + overheadBytes > frameBytesMax;

export const limitQuery = { opcode: opcodes.getRequestLimit, body: new JuteWriter(0) } as const;

/** `reply`: to `limitQuery`; undefined if the gateway does not know that request. */
export function sizeError(
  { path, body }: Content,
  reply: JuteReader | undefined,
): CoordinationError | undefined {
  const bytesMax = reply?.int() ?? frameBytesMax;
  if (body.length + overheadBytes <= bytesMax) return undefined;
  const size = `${Number((bytesMax / 2 ** 20).toFixed(2))} MiB`;
  const remedy = '`verbatim coordination limits --request-bytes` raises the limit';
  return new CoordinationError(
    codes.badArguments,
    path,
    `a request has at most ${size}; ${remedy}`,
  );
}
