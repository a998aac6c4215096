/** The rules of RFC 9113, sections 5.1 and 6, that a frame of a client can break by its header alone. */
import {
  errorCodes,
  type Fault,
  type Frame,
  frameFlags,
  frameTypes,
  protocolFault,
} from './frames.ts';

/** `lastStream`: the highest one that the client has opened. */
type AllowsStream = (stream: number, lastStream: number) => boolean;

const isConnection: AllowsStream = (stream) => stream === 0;
const isOfClient = (stream: number): boolean => stream % 2 === 1;
/** It may be closed by now. */
const wasOpened: AllowsStream = (stream, lastStream) => stream % 2 === 1 && stream <= lastStream;

type Rule = {
  readonly name: string;
  readonly allows: AllowsStream;
  readonly bytesMin?: number;
  readonly bytesMax?: number;
};

const exactly = (bytes: number) => ({ bytesMin: bytes, bytesMax: bytes });

const rules = new Map<number, Rule>([
  [frameTypes.data, { name: 'DATA', allows: wasOpened }],
  [frameTypes.headers, { name: 'HEADERS', allows: isOfClient }],
  [frameTypes.priority, { name: 'PRIORITY', allows: (stream) => stream !== 0, ...exactly(5) }],
  [frameTypes.resetStream, { name: 'RST_STREAM', allows: wasOpened, ...exactly(4) }],
  [frameTypes.settings, { name: 'SETTINGS', allows: isConnection }],
  [frameTypes.ping, { name: 'PING', allows: isConnection, ...exactly(8) }],
  [frameTypes.goAway, { name: 'GOAWAY', allows: isConnection, bytesMin: 8 }],
  [
    frameTypes.windowUpdate,
    {
      name: 'WINDOW_UPDATE',
      allows: (stream, last) => stream === 0 || wasOpened(stream, last),
      ...exactly(4),
    },
  ],
  [frameTypes.continuation, { name: 'CONTINUATION', allows: isOfClient }],
]);

/** Frames of unknown types are valid. */
export function checkFrame(frame: Frame, lastStream: number): Fault | undefined {
  const { type, flags, stream, payload } = frame;
  if (type === frameTypes.pushPromise) return protocolFault('a client may not send PUSH_PROMISE');
  const rule = rules.get(type);
  if (rule === undefined) return undefined;
  const { name, bytesMin = 0, bytesMax = Number.POSITIVE_INFINITY } = rule;
  if (!rule.allows(stream, lastStream))
    return protocolFault(`${name} is not allowed on stream ${stream}`);
  const isAcknowledgement = type === frameTypes.settings && flags & frameFlags.acknowledged;
  if (payload.length < bytesMin || payload.length > (isAcknowledgement ? 0 : bytesMax))
    return { code: errorCodes.frameSize, why: `${name} has ${payload.length} bytes` };
  return dependencyOf(frame) === stream
    ? protocolFault(`stream ${stream} depends on itself`)
    : undefined;
}

/** The stream that the priority in a frame refers to. Priorities have no other effect here. */
function dependencyOf({ type, flags, payload }: Frame): number | undefined {
  const isInHeaders = type === frameTypes.headers && flags & frameFlags.priority;
  const at = isInHeaders && flags & frameFlags.padded ? 1 : 0;
  const hasPriority = (isInHeaders || type === frameTypes.priority) && payload.length >= at + 4;
  return hasPriority ? payload.readUInt32BE(at) % 2 ** 31 : undefined;
}
