/** The two-phase protocol: its messages, which Byzantine replicas write, and its journal records. */
import { strict as assert } from 'node:assert';
import {
  anyMessages,
  anyRecords,
  messageBytes,
  readMessage,
  readRecord,
  recordBytes,
} from '../../consensus/two-phase/samples.ts';
import type { Target } from '../target.ts';

export const target: Target = {
  generate: (random) =>
    random.chance(0.7)
      ? messageBytes(random.pick(anyMessages(random)))
      : recordBytes(random.pick(anyRecords(random))),
  run(input) {
    const message = readMessage(input);
    assert(
      message === undefined || messageBytes(message).equals(input),
      'a message has one encoding',
    );
    const record = readRecord(input);
    // The record `recovering` has no content.
    if (record !== undefined && record.kind !== 'recovering')
      assert(recordBytes(record).equals(input), 'a record has one encoding');
  },
  stepsPerByteMax: 40,
  stepsFixedMax: 10_000,
};
