import { createHash } from 'node:crypto';
import t from 'tap';
import { toHex } from '../../base/text.ts';
import { blockEnvelopesLimit, encodeBlock, parseBlock } from '../../ledger/block.ts';
import { parseCertificate, parseConsenterMetadata } from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  computeEnvelopeId,
  parseHeaders,
  parseSerializedIdentity,
  splitList,
  validateEnvelope,
} from '../../ledger/envelope.ts';
import {
  concat,
  FieldReader,
  FieldWriter,
  getBytes,
  getUint,
  readVarint,
  uintField,
  varint,
} from '../../ledger/protobuf.ts';
import { fabricChain, flipped, fromHex } from '../support/vectors.ts';

t.test('varint: has one encoding for each number, and decodes no other', async (t) => {
  const numbers = {
    0: '00',
    127: '7f',
    128: '8001',
    300: 'ac02',
    4294967296: '8080808010',
    9007199254740991: 'ffffffffffffff0f',
  };
  for (const [text, hex] of Object.entries(numbers)) {
    t.equal(toHex(varint(Number(text))), hex);
    t.equal(readVarint(fromHex(hex), { at: 0 }), Number(text));
  }
  for (const hex of [
    '',
    '80',
    '8000',
    'ff8000',
    'ffffffffffffffffff02',
    'ffffffffffffffffffff01',
  ]) {
    t.equal(readVarint(fromHex(hex), { at: 0 }), -1, hex);
  }
  for (const number of [-1, 1.5, 2 ** 53]) t.throws(() => varint(number), RangeError);
});

t.test('field reader: strict reads accept only the canonical encoding of a number', async (t) => {
  const read = (bytes: Uint8Array) => {
    const reader = new FieldReader(bytes);
    const value = reader.uint(1);
    return reader.isFinished ? value : undefined;
  };
  t.equal(read(uintField(1, 5)), 5);
  t.equal(read(new Uint8Array(0)), 0, 'absent is 0');
  t.equal(read(fromHex('0800')), undefined, 'an explicit zero');
  t.equal(read(fromHex('08808080808080808010')), undefined, 'beyond 2^53');
  t.equal(read(fromHex('0a00')), undefined, 'another wire type');
  t.equal(read(concat([uintField(1, 5), uintField(1, 5)])), undefined, 'twice');
  t.equal(
    getUint(concat([uintField(1, 5), uintField(1, 6)]), 1),
    6,
    'getUint returns the last one',
  );
});

t.test('parsers: never throw, whatever the bytes', async (t) => {
  const rule = { channel: 'mychannel', envelopeBytesMax: 5000, writers: 'anyone' } as const;
  let blocks = 0;
  const tryAll = (bytes: Uint8Array) => {
    const block = parseBlock(bytes);
    if (block !== undefined) blocks++;
    for (const envelope of block?.data ?? [bytes]) {
      validateEnvelope(envelope, rule);
      computeEnvelopeId(nodeCrypto.sha256, envelope);
    }
    parseCertificate(block?.metadata ?? [bytes]);
    parseConsenterMetadata(bytes);
    parseHeaders(bytes);
    parseSerializedIdentity(bytes);
    splitList(bytes);
  };
  for (let round = 0; round < 2_000; round++) {
    const randomBytes = new Uint8Array(createHash('sha256').update(`${round}`).digest());
    tryAll(randomBytes.subarray(0, round % 33));
    // Small values are more likely to be valid protobuf.
    tryAll(randomBytes.map((byte) => byte % 35));
  }
  const [block] = fabricChain(1) as [Uint8Array];
  for (let at = 0; at < block.length; at++) tryAll(flipped(block, at));
  t.ok(blocks > 1_000, 'most changes leave the block well-formed');
});

t.test(
  'block: rejects more envelopes than the limit before it creates an object for each',
  async (t) => {
    const header = { number: 0, previousHash: new Uint8Array(0), dataHash: new Uint8Array(32) };
    const metadata = Array.from({ length: 5 }, () => new Uint8Array(0));
    const data = Array.from({ length: blockEnvelopesLimit + 1 }, () => new Uint8Array(0));
    t.equal(parseBlock(encodeBlock({ header, data, metadata })), undefined);
    t.ok(parseBlock(encodeBlock({ header, data: data.slice(1), metadata })));
  },
);

t.test('protobuf: a field that is repeated thousands of times costs one view', async (t) => {
  const message = Buffer.alloc(30_000, Buffer.of(0x0a, 1, 7));
  const views = t.capture(message, 'subarray', message.subarray);
  t.same([...getBytes(message, 1)], [7]);
  t.equal(views.calls.length, 1);
  const isRead = (fieldsMax: number): boolean => {
    const reader = new FieldReader(message, fieldsMax);
    while (reader.number !== 0) reader.next();
    return reader.isFinished;
  };
  t.strictSame([isRead(10_000), isRead(9_999)], [true, false]);
});

t.test('protobuf: a writer omits default values, and must fill its array', async (t) => {
  const write = (length: number): Uint8Array =>
    new FieldWriter(new Uint8Array(length))
      .uint(1, 0)
      .uint(2, 300)
      .bytes(3, Uint8Array.of())
      .begin(4, 3)
      .bytes(1, Uint8Array.of(7))
      .finish();
  t.strictSame(write(8), Uint8Array.of(0x10, 0xac, 0x02, 0x22, 3, 0x0a, 1, 7));
  t.throws(() => write(7), RangeError);
  t.throws(() => write(9), RangeError);
});
