/** The rules of RFC 9113, sections 5.1 and 6, that a frame of a client can break by its header alone. */
import { errorCodes, type Fault, type Frame, frameFlags, frameTypes } from './frames.ts';

type Rule = {
  readonly name: string;
  /** `opened`: a stream that the client has opened before, which may be closed by now. */
  readonly stream: 'connection' | 'any' | 'client' | 'opened' | 'connectionOrOpened';
  readonly bytesMin?: number;
  readonly bytesMax?: number;
};

const exactly = (bytes: number) => ({ bytesMin: bytes, bytesMax: bytes });

const rules: ReadonlyMap<number, Rule> = new Map<number, Rule>([
  [frameTypes.data, { name: 'DATA', stream: 'opened' }],
  [frameTypes.headers, { name: 'HEADERS', stream: 'client' }],
  [frameTypes.priority, { name: 'PRIORITY', stream: 'any', ...exactly(5) }],
  [frameTypes.resetStream, { name: 'RST_STREAM', stream: 'opened', ...exactly(4) }],
  [frameTypes.settings, { name: 'SETTINGS', stream: 'connection' }],
  [frameTypes.ping, { name: 'PING', stream: 'connection', ...exactly(8) }],
  [frameTypes.goAway, { name: 'GOAWAY', stream: 'connection', bytesMin: 8 }],
  [frameTypes.windowUpdate, { name: 'WINDOW_UPDATE', stream: 'connectionOrOpened', ...exactly(4) }],
  [frameTypes.continuation, { name: 'CONTINUATION', stream: 'client' }],
]);

export const protocolFault = (why: string): Fault => ({ code: errorCodes.protocol, why });

/** `lastStream`: the highest one that the client has opened. Frames of unknown types are valid. */
export function checkFrame(frame: Frame, lastStream: number): Fault | undefined {
  const { type, flags, stream, payload } = frame;
  if (type === frameTypes.pushPromise) return protocolFault('a client may not send PUSH_PROMISE');
  const rule = rules.get(type);
  if (rule === undefined) return undefined;
  const { name, bytesMin = 0, bytesMax = Number.POSITIVE_INFINITY } = rule;
  if (!allowsStream(rule, stream, lastStream))
    return protocolFault(`${name} is not allowed on stream ${stream}`);
  const isAcknowledgement = type === frameTypes.settings && flags & frameFlags.acknowledged;
  if (payload.length < bytesMin || payload.length > (isAcknowledgement ? 0 : bytesMax))
    return { code: errorCodes.frameSize, why: `${name} has ${payload.length} bytes` };
  return dependencyOf(frame) === stream
    ? protocolFault(`stream ${stream} depends on itself`)
    : undefined;
}

function allowsStream(rule: Rule, stream: number, lastStream: number): boolean {
  const isOfClient = stream % 2 === 1;
  switch (rule.stream) {
    case 'connection':
      return stream === 0;
    case 'any':
      return stream !== 0;
    case 'client':
      return isOfClient;
    case 'opened':
      return isOfClient && stream <= lastStream;
    case 'connectionOrOpened':
      return stream === 0 || (isOfClient && stream <= lastStream);
    default:
      return rule.stream satisfies never;
  }
}

/** The stream that the priority in a frame refers to. Priorities have no other effect here. */
function dependencyOf({ type, flags, payload }: Frame): number | undefined {
  const isInHeaders = type === frameTypes.headers && flags & frameFlags.priority;
  const at = isInHeaders && flags & frameFlags.padded ? 1 : 0;
  const hasPriority = (isInHeaders || type === frameTypes.priority) && payload.length >= at + 4;
  return hasPriority ? payload.readUInt32BE(at) % 2 ** 31 : undefined;
}
