/**
 * The native scanner: compares its columns with those of the reference, which uses
 * ledger/envelope.ts.
 */
import t from 'tap';
import { parseBlock } from '../../../ledger/block.ts';
import { allocateColumns } from '../../../ledger/bulk/bulk.ts';
import { encodeEnvelope, encodeList, headerTypes } from '../../../ledger/envelope.ts';
import { type EnvelopeRule, validationCodes } from '../../../ledger/envelope-rule.ts';
import { fabricChain, fabricConfigBlocks, fabricGenesis } from '../../support/vectors.ts';
import {
  alice,
  bob,
  bytes,
  encodeBatch,
  envelope,
  native,
  Random,
  reference,
  rule,
  scanWithBoth,
} from './fixtures.ts';

const empty = new Uint8Array(0);

t.test('scanner: an invalid envelope does not affect the other rows', async (t) => {
  const good = envelope({});
  const cases: [Uint8Array, number][] = [
    [good, validationCodes.valid],
    [empty, validationCodes.badEnvelope],
    [bytes(...good, 0), validationCodes.badEnvelope],
    [encodeEnvelope(bytes(1), bytes(1)), validationCodes.badPayload],
    [envelope({ channel: 'trade' }), validationCodes.wrongChannel],
    [envelope({ channel: 'tradeś' }), validationCodes.wrongChannel],
    [envelope({ data: new Uint8Array(4096) }), validationCodes.tooLarge],
    [envelope({ type: headerTypes.configUpdate }), validationCodes.wrongType],
    [envelope({ type: headerTypes.endorserTransaction }), validationCodes.valid],
    [envelope({ creator: empty }), validationCodes.valid],
    [envelope({ nonce: empty }), validationCodes.valid],
  ];
  const list = encodeList(cases.map(([item]) => item));
  const { rows, into } = scanWithBoth(t, rule, 100, (scanner, into) =>
    scanner.scanList(list, into),
  );
  t.equal(rows, cases.length);
  t.strictSame(
    [...into.code.subarray(0, rows)],
    cases.map(([, code]) => code),
  );
});

t.test('scanner: a row has the positions of envelope, payload and signature', async (t) => {
  const list = encodeList([bytes(1, 2), envelope({})]);
  const { into } = scanWithBoth(t, rule, 2, (scanner, into) => scanner.scanList(list, into));
  const [payloadOffset, payloadLength] = [into.payloadOffset[1]!, into.payloadLength[1]!];
  const [signatureOffset, signatureLength] = [into.signatureOffset[1]!, into.signatureLength[1]!];
  const parts = [
    list.subarray(payloadOffset, payloadOffset + payloadLength),
    list.subarray(signatureOffset, signatureOffset + signatureLength),
  ] as const;
  t.same(encodeEnvelope(...parts), envelope({}));
  t.same(list.subarray(into.offset[1], into.offset[1]! + into.length[1]!), envelope({}));
  t.same(
    [into.offset[0], into.length[0], into.writer[0]],
    [1, 2, -1],
    'an invalid envelope has only its position',
  );
});

t.test('scanner: columns without IDs get the same rows otherwise', async (t) => {
  const list = encodeList([bytes(1, 2), envelope({}), envelope({ nonce: empty })]);
  const { into } = scanWithBoth(t, rule, 3, (scanner, into) => scanner.scanList(list, into));
  for (const bulk of [reference, native]) {
    const withoutIds = allocateColumns(3, false);
    t.equal(bulk.scanner(rule).scanList(list, withoutIds), 3);
    t.strictSame(withoutIds, { ...into, envelopeId: empty }, bulk.name);
  }
});

t.test('scanner: a row has the index of the writer in the list', async (t) => {
  const listed: EnvelopeRule = { ...rule, writers: [bob, alice, alice, bytes(1)] };
  const list = encodeList([
    envelope({}),
    envelope({ creator: bob }),
    envelope({ creator: bob.subarray(1) }),
    envelope({ creator: empty }),
    envelope({ creator: bytes(1) }),
  ]);
  const { into } = scanWithBoth(t, listed, 5, (scanner, into) => scanner.scanList(list, into));
  t.strictSame([...into.writer], [1, 0, -1, -1, 3]);
  t.strictSame([...into.code], [0, 0, validationCodes.notAWriter, validationCodes.notAWriter, 0]);
  const noWriters = { ...rule, writers: [] };
  const unlisted = scanWithBoth(t, noWriters, 5, (scanner, into) => scanner.scanList(list, into));
  t.ok(unlisted.into.code.every((code) => code === validationCodes.notAWriter));
});

t.test('scanner: rejects a list that cannot be split or has too many items', async (t) => {
  const list = encodeList([envelope({}), envelope({ data: bytes(5) })]);
  const refused: [string, Uint8Array, number][] = [
    ['more items than rows', list, 1],
    ['a length beyond the end', bytes(...list, 3, 1, 1), 9],
    ['a length that is not minimal', bytes(0x81, 0x00, 1), 9],
    ['a length that does not end', bytes(...list, 0x80), 9],
    ['a length of 2^64 − 1', bytes(...new Uint8Array(9).fill(0xff), 1), 9],
  ];
  for (const [why, bytes, rowsMax] of refused) {
    const { rows } = scanWithBoth(t, rule, rowsMax, (scanner, into) =>
      scanner.scanList(bytes, into),
    );
    t.equal(rows, -1, why);
  }
  const nothing = scanWithBoth(t, rule, 0, (scanner, into) => scanner.scanList(empty, into));
  t.equal(nothing.rows, 0, 'an empty list has no rows');
});

t.test('scanner: rejects a batch whose lengths do not add up to its bytes', async (t) => {
  const { lengths, envelopes } = encodeBatch([envelope({}), empty, envelope({ data: bytes(5) })]);
  const huge = bytes(...lengths.subarray(0, 8), 0xff, 0xff, 0xff, 0xff);
  const scans: [string, Uint8Array, Uint8Array, number, number][] = [
    ['a valid batch', lengths, envelopes, 3, 3],
    ['more envelopes than rows', lengths, envelopes, 2, -1],
    ['half a length', lengths.subarray(0, 10), envelopes, 3, -1],
    ['a length missing', lengths.subarray(0, 8), envelopes, 3, -1],
    ['a byte missing', lengths, envelopes.subarray(1), 3, -1],
    ['a byte too many', lengths, bytes(...envelopes, 0), 3, -1],
    ['a length of 2^32 − 1', huge, envelopes, 3, -1],
  ];
  for (const [why, lengths, envelopes, rowsMax, expected] of scans) {
    const { rows } = scanWithBoth(t, rule, rowsMax, (scanner, into) =>
      scanner.scanBatch(lengths, envelopes, into),
    );
    t.equal(rows, expected, why);
  }
});

t.test('scanner: both implementations agree on the envelopes of real Fabric blocks', async (t) => {
  const blocks = [fabricGenesis, ...fabricChain(1), ...fabricConfigBlocks()].map(parseBlock);
  const { lengths, envelopes } = encodeBatch(blocks.flatMap((block) => block!.data));
  const found = ['mychannel', 'another'].map((channel) => {
    const rule: EnvelopeRule = { channel, envelopeBytesMax: 100_000, writers: 'anyone' };
    const { rows, into } = scanWithBoth(t, rule, 100, (scanner, into) =>
      scanner.scanBatch(lengths, envelopes, into),
    );
    return [...new Set(into.code.subarray(0, rows))].sort();
  });
  t.strictSame(found, [
    // badEnvelope: block 0 is unsigned. wrongType: config envelopes.
    [validationCodes.valid, validationCodes.badEnvelope, validationCodes.wrongType],
    [validationCodes.badEnvelope, validationCodes.wrongChannel],
  ]);
});

t.test('scanner: both implementations agree on every change of a single byte', async (t) => {
  const listed = { ...rule, writers: [alice] };
  const type = headerTypes.endorserTransaction;
  const original = envelope({ type, nonce: bytes(1, 2), data: new Uint8Array(130).fill(8) });
  const seen = new Set<number>();
  for (let place = 0; place < original.length; place++) {
    const mutants = Array.from({ length: 256 }, (_, value) => original.with(place, value));
    const { lengths, envelopes } = encodeBatch(mutants);
    const { into } = scanWithBoth(t, listed, 256, (scanner, into) =>
      scanner.scanBatch(lengths, envelopes, into),
    );
    for (const code of into.code) seen.add(code);
  }
  t.strictSame([...seen].sort(), [0, 1, 2, 3, 5, 6], 'every code that one byte can cause occurred');
});

t.test(
  'scanner: both implementations agree on truncated envelopes, and on added or removed bytes',
  async (t) => {
    const original = envelope({});
    const variants = Array.from(original, (byte, place) => [
      original.subarray(0, place),
      original.subarray(place),
      bytes(...original.subarray(0, place), byte ^ 0x80, ...original.subarray(place)),
      bytes(...original.subarray(0, place), ...original.subarray(place + 1)),
    ]).flat();
    const { lengths, envelopes } = encodeBatch(variants);
    scanWithBoth(t, rule, variants.length, (scanner, into) =>
      scanner.scanBatch(lengths, envelopes, into),
    );
  },
);

t.test(
  'scanner: both implementations agree on random messages that resemble envelopes',
  async (t) => {
    const random = new Random(20_26);
    const counts = new Map<number, number>();
    const anyChannel = { ...rule, channel: '' };
    for (let round = 0; round < 40; round++) {
      const { lengths, envelopes } = encodeBatch(
        Array.from({ length: 500 }, () => randomEnvelope(random)),
      );
      const { into } = scanWithBoth(t, anyChannel, 500, (scanner, into) =>
        scanner.scanBatch(lengths, envelopes, into),
      );
      for (const code of into.code) counts.set(code, (counts.get(code) ?? 0) + 1);
    }
    for (const code of [
      validationCodes.valid,
      validationCodes.badPayload,
      validationCodes.wrongChannel,
      validationCodes.wrongType,
    ]) {
      t.ok(counts.get(code)! > 500, `code ${code} occurred often`);
    }
  },
);

t.test('scanner: both implementations agree on random bytes as a list', async (t) => {
  const random = new Random(4);
  for (let round = 0; round < 300; round++) {
    const list = random.bytes(random.below(60)).map((byte) => byte >> random.below(8));
    scanWithBoth(t, rule, 20, (scanner, into) => scanner.scanList(list, into));
  }
});

t.test('sha256: both implementations hash the concatenated parts', async (t) => {
  const random = new Random(5);
  for (const length of [0, 1, 55, 56, 63, 64, 65, 1000]) {
    const part = random.bytes(length);
    t.same(
      native.sha256(part, empty, part),
      reference.sha256(part, part),
      `${length} bytes, twice`,
    );
  }
  t.same(native.sha256(), reference.sha256());
});

/**
 * A message with fields like those of the headers, all shorter than 128 bytes. Sometimes a field
 * has another number, wire type or padding.
 */
function randomMessage(random: Random, children: readonly (() => number[])[]): number[] {
  const isMutated = () => random.below(40) === 0;
  return children.flatMap((child, index) => {
    if (random.below(4) === 0) return [];
    const number = isMutated() ? random.below(20) : index + 1;
    const value = child();
    if (isMutated()) return [number * 8 + random.below(8), ...random.bytes(random.below(12))];
    if (isMutated()) return [number * 8 + 2, value.length | 0x80, 0, ...value];
    if (value.length === 1) return [number * 8, ...value];
    return [number * 8 + 2, value.length, ...value];
  });
}

function randomEnvelope(random: Random): Uint8Array {
  const text = () => [...random.bytes(2 + random.below(4))];
  const small = () => [random.below(5)];
  const nothing = () => (random.below(3) === 0 ? text() : []);
  const channelHeader = () => randomMessage(random, [small, small, text, nothing, text, small]);
  const signatureHeader = () => randomMessage(random, [text, text]);
  const header = () => randomMessage(random, [channelHeader, signatureHeader]);
  const payload = randomMessage(random, [header, text]);
  return encodeEnvelope(Uint8Array.from(payload), bytes(1));
}
