/** Puts the headers of a request together, which can have several frames. */
import {
  errorCodes,
  type Fault,
  type Frame,
  frameFlags,
  frameTypes,
  protocolFault,
  unpad,
} from './frames.ts';
import { HeaderDecoder, type Headers } from './headers.ts';

/** Compressed headers of one request. */
const blockBytesMax = 65_536;
/** What a frame needs besides its bytes, even an empty one. */
const frameBytesExtra = 128;

export type Request = {
  readonly stream: number;
  /** True if the client sends nothing after the headers. */
  readonly isLast: boolean;
  readonly headers: Headers;
};

export class HeaderReader {
  readonly #decoder = new HeaderDecoder();
  /** Stream and flags of the first frame, and the parts of all, until the last one arrives. */
  #open:
    | { readonly stream: number; readonly flags: number; readonly parts: Buffer[]; bytes: number }
    | undefined;

  /** True if the next frame must continue the headers. */
  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  /** Undefined if more frames are needed. */
  read(frame: Frame): Request | Fault | undefined {
    const isFirst = frame.type === frameTypes.headers;
    const part = isFirst ? unpad(frame) : frame.payload;
    this.#open ??= isFirst
      ? { stream: frame.stream, flags: frame.flags, parts: [], bytes: 0 }
      : undefined;
    const open = this.#open;
    if (part === undefined || open === undefined || open.stream !== frame.stream)
      return protocolFault('a frame with headers is malformed');
    const isComplete = (frame.flags & frameFlags.endHeaders) !== 0;
    // A copy: the view keeps the memory of all that was received with it.
    open.parts.push(isComplete ? part : Buffer.from(part));
    open.bytes += part.length + frameBytesExtra;
    if (open.bytes > blockBytesMax)
      return { code: errorCodes.enhanceYourCalm, why: 'the headers of a request are too large' };
    if (!isComplete) return undefined;
    this.#open = undefined;
    const headers = this.#decoder.decode(
      open.parts.length === 1 ? part : Buffer.concat(open.parts),
    );
    if (headers === undefined)
      return { code: errorCodes.compression, why: 'compressed headers are malformed' };
    const isLast = (open.flags & frameFlags.endStream) !== 0;
    return { stream: frame.stream, isLast, headers };
  }
}
