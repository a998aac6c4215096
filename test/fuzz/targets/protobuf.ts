/** Protobuf: the readers of envelopes, Deliver requests, lists, blocks and config messages. */
import { strict as assert } from 'node:assert';
import { readEnvelope, readHeaders } from '../../../fabric/channels/envelope-headers.ts';
import { readSeekInfo } from '../../../fabric/channels/seek-info.ts';
import { parseBlock } from '../../../ledger/block.ts';
import {
  countItems,
  encodeEnvelope,
  encodePayload,
  parseEnvelope,
  parseHeaders,
} from '../../../ledger/envelope.ts';
import { ConfigError, Message } from '../../../ledger/fabric/message.ts';
import {
  concat,
  equalBytes,
  getBytes,
  getMessage,
  getRepeatedBytes,
  getUint,
  messageField,
  uintField,
} from '../../../ledger/protobuf.ts';
import { anyCount, inputBytesMax, repeated } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Target } from '../target.ts';

/** Fields with small numbers, which the readers know: nested, and some repeated thousands of times. */
function anyMessage(random: SeededRandom, depth: number): Uint8Array {
  const fields = Array.from({ length: random.below(4) }, () => {
    const number = 1 + random.below(random.pick([2, 8]));
    const field = random.chance(0.3)
      ? uintField(number, anyCount(random, 2 ** 52))
      : messageField(number, depth > 0 ? anyMessage(random, depth - 1) : random.bytes(3));
    return random.chance(0.15) ? repeated(random, field, inputBytesMax / 4) : field;
  });
  return concat(fields);
}

function anyEnvelope(random: SeededRandom): Uint8Array {
  const [creator, nonce, data] = [random.bytes(40), random.bytes(24), anyMessage(random, 2)];
  const payload = encodePayload({ type: 3, channel: 'main', timestampMs: 1, creator, nonce, data });
  return encodeEnvelope(payload, random.bytes(64));
}

export const target: Target = {
  generate: (random) => (random.chance(0.4) ? anyEnvelope(random) : anyMessage(random, 4)),
  run(input) {
    const [tolerant, strict] = [readEnvelope(input), parseEnvelope(input)];
    if (strict !== undefined) {
      assert(tolerant && equalBytes(tolerant.payload, strict.payload), 'both readers agree');
      assert(equalBytes(encodeEnvelope(strict.payload, strict.signature), input), 'one encoding');
      parseHeaders(strict.payload);
    }
    const headers = readHeaders(tolerant?.payload ?? input);
    readSeekInfo(typeof headers === 'string' ? input : headers.data);
    assert(countItems(input) <= input.length);
    assert.deepEqual([...getBytes(input, 1)], [...(getRepeatedBytes(input, 1).at(-1) ?? [])]);
    assert((getMessage(input, 1)?.length ?? 0) <= input.length);
    getUint(input, 2);
    parseBlock(input);
    try {
      new Message(input).map(2, (value) => new Message(value).texts(1));
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
    }
  },
  stepsPerByteMax: 200,
  stepsFixedMax: 1_000,
};
