/** The calls that a Byzantine host sends to its counter, and the counter's answers. */
import { strict as assert } from 'node:assert';
import type { CounterAnswer, CounterCall, Report } from '../../../counter/interface.ts';
import {
  decodeAnswer,
  decodeRequest,
  encodeAnswer,
  encodeRequest,
  FrameReader,
  frameOf,
  requestBytesMax,
} from '../../../counter/messages.ts';
import { channel, openCounters } from '../../counter/counters.ts';
import { anyCount, inPieces } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Target } from '../target.ts';

function generate(random: SeededRandom): Uint8Array {
  const hex = (bytes: number): string => Buffer.from(random.bytes(bytes)).toString('hex');
  const many = <T>(max: number, make: () => T): T[] =>
    Array.from({ length: anyCount(random, max) }, make);
  const small = (): number => random.below(4);
  const member = () => ({ key: hex(32), instance: hex(24) });
  const report = (): Report => ({
    replica: small(),
    view: small(),
    votedView: small(),
    sequence: random.pick([101, Number.MAX_SAFE_INTEGER]),
    head: hex(32),
    signature: hex(64),
  });
  const call = random.pick<() => CounterCall>([
    () => ({ kind: random.pick(['identify', 'renew', 'report'] as const) }),
    () => ({
      kind: 'open',
      epoch: { channel, number: small(), id: hex(32), sequence: 0, members: many(256, member) },
    }),
    () => ({ kind: 'propose', digests: many(1000, () => hex(32)) }),
    () => ({ kind: 'accept', report: report() }),
    () => ({ kind: 'leave', view: random.pick([1, 2 ** 32 - 1]) }),
    () => ({ kind: 'lead', view: 3, reports: many(256, report) }),
  ]);
  const answer = random.pick<() => CounterAnswer>([
    () => ({
      kind: 'identity',
      identity: { ...member(), epochNumber: small(), userId: undefined },
    }),
    () => ({ kind: 'report', report: report() }),
    () => ({ kind: 'refusal', code: 'full' }),
  ]);
  return random.chance(0.8) ? encodeRequest({ channel, call: call() }) : encodeAnswer(answer());
}

function run(input: Buffer, random: SeededRandom): void {
  const frames = new FrameReader(requestBytesMax);
  const results = inPieces(random, Buffer.from(frameOf(input))).map((piece) => frames.add(piece));
  const last = results.find((result) => result !== 'incomplete');
  if (input.length > requestBytesMax) assert.equal(last, 'invalid');
  else assert(last === results.at(-1) && input.equals(last as Uint8Array), 'the frame has changed');

  const answer = decodeAnswer(input);
  assert(answer === undefined || input.equals(encodeAnswer(answer)), 'an answer has two forms');
  const request = decodeRequest(input);
  if (request === undefined) return;
  assert(input.equals(encodeRequest(request)), 'a request has two forms');
  const [counter] = openCounters(3).counters;
  const before = counter!.state;
  const given = counter!.call(request.call);
  assert.deepEqual(decodeAnswer(encodeAnswer(given)), given);
  assert(given.kind !== 'refusal' || counter!.state === before, 'a refused call changes the state');
}

export const target: Target = { generate, run, stepsPerByteMax: 100, stepsFixedMax: 50_000 };
