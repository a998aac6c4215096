/** ZooKeeper's protocol: the frame reader, and the readers of handshakes, writes and tokens of SASL. */
import { strict as assert } from 'node:assert';
import { verifyResponse } from '../../../coordination/sasl/digest-md5.ts';
import { toStoredRequest } from '../../../coordination/state/stored-acls.ts';
import { readParts, readWriteRequest } from '../../../coordination/state/write-requests.ts';
import { FrameReader } from '../../../coordination/wire/frame-reader.ts';
import { parseConnectRequest } from '../../../coordination/wire/handshake.ts';
import { isValidPath } from '../../../coordination/wire/paths.ts';
import {
  opcodes,
  writeAcl,
  writeEndOfParts,
  writePartHeader,
} from '../../../coordination/wire/protocol.ts';
import { JuteReader, JuteWriter, readText } from '../../../ledger/coordination/jute.ts';
import { anyCount, inPieces, inputBytesMax, repeated } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Target } from '../target.ts';

const frameBytesMax = inputBytesMax;
const edgeCounts = [0, 1, -1, -2, 2 ** 31 - 1, -(2 ** 31)];
const units = ['/a', '/.', '/', ' ', ',', 'a', 'a=', 'a="', '\\"', 'a="b",'];

const anyText = (random: SeededRandom, bytesMax: number): Buffer =>
  repeated(random, Buffer.from(random.pick(units)), bytesMax);

function anyCreate(random: SeededRandom, writer: JuteWriter): JuteWriter {
  const entry = { permissions: 31, scheme: random.pick(['sasl', 'world']), id: 'a' };
  writer.buffer(anyText(random, 64)).buffer(random.bytes(random.below(8)));
  return writeAcl(writer, Array(anyCount(random, 8)).fill(entry)).int(0);
}

/** Opcode and body. */
function anyRequest(random: SeededRandom): Buffer {
  const writer = new JuteWriter();
  return random
    .pick([
      () => anyCreate(random, writer.int(opcodes.create)),
      () => writer.int(opcodes.sasl).buffer(anyText(random, 4_096)),
      () => writer.int(opcodes.delete).buffer(anyText(random, 8_192)).int(-1),
      () =>
        writer
          .int(opcodes.setWatches)
          .int(random.pick(edgeCounts))
          .raw(repeated(random, Buffer.alloc(4), 8_192)),
      () => {
        const part = anyCreate(random, writePartHeader(new JuteWriter(), opcodes.create, -1));
        return writeEndOfParts(
          writer.int(opcodes.multi).raw(repeated(random, part.finish(), 16_384)),
        );
      },
    ])()
    .finish();
}

function readFrame(frame: Buffer): void {
  parseConnectRequest(frame);
  const body = (): JuteReader => new JuteReader(frame.subarray(4));
  const opcode = new JuteReader(frame).int();
  const write = readWriteRequest(opcode, body());
  if (write !== undefined) isValidPath(write.path);
  assert(body().list(readText).length <= frame.length / 4 + 1, 'a count allocates nothing');
  if (opcode === opcodes.sasl)
    assert.equal(verifyResponse(body().buffer(), 'nonce', () => 'secret').kind, 'failed');
  const stored = toStoredRequest(frame);
  assert(stored.length <= 2 * frame.length);
  if (opcode === opcodes.multi)
    assert.equal(readParts(new JuteReader(stored.subarray(4)))?.length, readParts(body())?.length);
}

export const target: Target = {
  generate(random) {
    const frames = Array.from({ length: 1 + random.below(2) }, () => {
      const frame = new JuteWriter().buffer(anyRequest(random)).finish();
      return random.chance(0.2) && frame.length < 1_000 ? repeated(random, frame, 8_192) : frame;
    });
    return Buffer.concat(frames);
  },
  run(input, random) {
    const reader = new FrameReader();
    const frames: Buffer[] = [];
    let received = 0;
    for (const piece of inPieces(random, input)) {
      reader.push(piece);
      received += piece.length;
      assert(reader.heldBytes <= received, 'a length reserves no memory before its bytes arrive');
      let frame = reader.next(frameBytesMax);
      for (; frame instanceof Buffer; frame = reader.next(frameBytesMax)) frames.push(frame);
      if (frame === 'too-large') break;
    }
    const joined = new JuteWriter(received);
    for (const frame of frames) joined.buffer(frame);
    assert(
      joined.raw(reader.pending).finish().equals(input.subarray(0, received)),
      'no byte is lost or overwritten',
    );
    frames.forEach(readFrame);
  },
  stepsPerByteMax: 100,
  stepsFixedMax: 2_000,
};
