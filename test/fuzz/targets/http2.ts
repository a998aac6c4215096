/** A connection of the gRPC server: frames, streams and messages, in pieces of any size. */
import { strict as assert } from 'node:assert';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Call } from '../../../fabric/grpc/http2/call.ts';
import { CallLimit } from '../../../fabric/grpc/http2/call-limit.ts';
import { encodeNumber, frameTypes } from '../../../fabric/grpc/http2/frames.ts';
import { encodeSettings } from '../../../fabric/grpc/http2/settings.ts';
import {
  dependencies,
  echo,
  frame,
  greeting,
  message,
  method,
  RawHttp2Client,
  request,
  requestHeaders,
} from '../../fabric/support/raw-http2.ts';
import { anyCount, inPieces, inputBytesMax } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Target } from '../target.ts';

const anonymousCallsMax = 50;

/** Runs of frames of one kind, on the newest stream or on new ones. */
function anyFrames(random: SeededRandom): Buffer {
  let stream = 1;
  const open = (flags = 4): Buffer => {
    stream += 2;
    return request(stream, requestHeaders(random.pick(['/echo', '/paused', '/a/b'])), flags);
  };
  const data = (bytes: Uint8Array): Buffer => frame(frameTypes.data, 0, stream, bytes);
  const cancel = (): Buffer => encodeNumber(frameTypes.resetStream, stream, 8);
  const kinds: readonly (() => Buffer)[] = [
    open,
    () => Buffer.concat([open(), cancel()]),
    () => data(message(Buffer.alloc(anyCount(random, 16_000)))),
    () => data(Buffer.alloc(random.pick([0, 5, 16_380]))),
    // The beginning of a long message, which single bytes continue.
    () => data(Buffer.of(0, 0, 1, 0, 0)),
    () => data(Buffer.of(0)),
    () => frame(frameTypes.data, 9, stream, Buffer.of(1, 0)),
    () => encodeSettings([[random.pick([1, 4, 4, 9]), random.below(100_000)]]),
    () => encodeNumber(frameTypes.windowUpdate, random.pick([0, stream]), anyCount(random, 100)),
    () => frame(frameTypes.ping, 1, 0, Buffer.alloc(8)),
    () => Buffer.concat([open(0), frame(frameTypes.continuation, 4, stream)]),
    () => frame(random.pick([frameTypes.priority, 77]), 0, stream, Buffer.alloc(5)),
  ];
  const frames = [request(1, requestHeaders(random.pick(['/echo', '/paused'])))];
  let bytes = 0;
  for (let runs = anyCount(random, 12); runs > 0; runs--) {
    const kind = random.pick(kinds);
    for (let count = anyCount(random, 2_000); count > 0 && bytes < inputBytesMax; count--) {
      frames.push(kind());
      bytes += (frames.at(-1) as Buffer).length;
    }
  }
  return Buffer.concat(frames);
}

export const target: Target = {
  generate: anyFrames,
  async run(input, random) {
    let calls = 0;
    const held = new Map<Call, number>();
    const onStart = () => {
      // The oldest call ends after the new one has begun.
      assert(++calls <= anonymousCallsMax + 1, 'the calls stay within their limit');
      return () => void calls--;
    };
    const paused = method((call) => ({ onMessage: () => call.pause() }));
    const client = new RawHttp2Client(
      dependencies({
        methods: new Map([
          ['/echo', { ...echo, onStart }],
          ['/paused', { ...paused, onStart }],
        ]),
        callLimit: new CallLimit({ callsMax: 1, anonymousCallsMax }),
        hold: (call, bytes) => (bytes === 0 ? held.delete(call) : held.set(call, bytes)),
      }),
    );
    client.isReading = random.chance(0.7);
    await client.send(greeting, ...inPieces(random, input));
    const written = client.written.reduce((sum, { length }) => sum + length, 0);
    assert(written + client.socket.writableLength <= 1_000 + 20 * input.length, 'output is linear');
    assert(
      client.frames.every(({ payload }) => payload.length <= 16_384),
      'frames fit the default',
    );
    client.socket.destroy();
    await nextTurn();
    assert.deepEqual([calls, held.size], [0, 0], 'a closed connection holds nothing');
  },
  stepsPerByteMax: 60,
  stepsFixedMax: 3_000,
};
