import t from 'tap';
import { toHex } from '../../base/text.ts';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  computeEnvelopeId,
  encodeEnvelope,
  encodeList,
  encodePayload,
  headerTypes,
  parseEnvelope,
  parseHeaders,
  parseSerializedIdentity,
  serializedIdentity,
  splitList,
  validateEnvelope,
} from '../../ledger/envelope.ts';
import {
  type EnvelopeRule,
  type ValidationCode,
  validationCodes,
} from '../../ledger/envelope-rule.ts';
import { bytesField, concat, messageField, toUtf8, uintField } from '../../ledger/protobuf.ts';
import { fabricChain, fromHex } from '../support/vectors.ts';

const { sha256 } = nodeCrypto;
const creator = serializedIdentity('Org', 'pem');
const rule: EnvelopeRule = { channel: 'main', envelopeBytesMax: 200, writers: [creator] };
const headers = {
  type: headerTypes.message as number,
  channel: 'main',
  timestampMs: 1_700_000_000_123,
  creator,
  nonce: Uint8Array.of(1, 2, 3),
  data: toUtf8('hello'),
};
const signature = Uint8Array.of(9);
const envelopeOf = (changes: Partial<typeof headers>) =>
  encodeEnvelope(encodePayload({ ...headers, ...changes }), signature);

/** An envelope whose messages can be replaced by given bytes. */
function rawEnvelope(parts: {
  payload?: Uint8Array;
  header?: Uint8Array;
  channel?: Uint8Array;
  signer?: Uint8Array;
}) {
  const channel = parts.channel ?? bytesField(4, toUtf8('main'));
  const signer = parts.signer ?? bytesField(1, creator);
  const header = parts.header ?? concat([messageField(1, channel), messageField(2, signer)]);
  return encodeEnvelope(parts.payload ?? messageField(1, header), signature);
}

t.test(
  'envelope: accepts those of real Fabric clients, and re-encodes them byte for byte',
  async (t) => {
    const fabric: EnvelopeRule = {
      channel: 'mychannel',
      envelopeBytesMax: 1 << 20,
      writers: 'anyone',
    };
    for (const envelope of fabricChain(1).flatMap((block) => parseBlock(block)?.data ?? [])) {
      const parsed = parseEnvelope(envelope);
      const read = parsed && parseHeaders(parsed.payload);
      if (!parsed || !read) throw new Error('a real envelope cannot be parsed');
      t.equal(validateEnvelope(envelope, fabric), validationCodes.valid);
      t.strictSame(encodeEnvelope(parsed.payload, parsed.signature), envelope);
      if (read.txId !== '') {
        t.equal(
          toHex(computeEnvelopeId(sha256, envelope)),
          read.txId,
          'the envelope ID is the Fabric transaction ID',
        );
      }
    }
  },
);

t.test('envelope: parses the headers that it encodes', async (t) => {
  const read = parseHeaders(encodePayload({ ...headers, txId: 'abc' }));
  t.strictSame(read, { ...headers, txId: 'abc' });
});

t.test('envelope: the encoding does not change between versions', async (t) => {
  t.equal(
    toHex(envelopeOf({ type: headerTypes.endorserTransaction })),
    '0a330a2a0a1508031a0b0880e2cfaa0610c0a9d33a22046d61696e' +
      '12110a0a0a034f7267120370656d1203010203120568656c6c6f120109',
  );
});

t.test('envelope: rejects any encoding but the canonical one', async (t) => {
  const good = envelopeOf({});
  t.equal(validateEnvelope(good, rule), validationCodes.valid);
  const bad: Record<string, Uint8Array> = {
    'no bytes': new Uint8Array(0),
    'a trailing byte': concat([good, Uint8Array.of(0)]),
    'a byte missing': good.subarray(0, -1),
    'no signature': bytesField(1, encodePayload(headers)),
    'an empty signature': concat([bytesField(1, encodePayload(headers)), messageField(2)]),
    'an empty payload': concat([messageField(1), bytesField(2, signature)]),
    'an unknown field': concat([good, uintField(3, 1)]),
    'a field twice': concat([good, bytesField(2, signature)]),
    'fields in reverse order': concat([
      bytesField(2, signature),
      bytesField(1, encodePayload(headers)),
    ]),
    'a padded length': fromHex('0a81000012010a'),
    'a padded tag': fromHex('8a00010012010a'),
  };
  for (const [name, bytes] of Object.entries(bad))
    t.equal(validateEnvelope(bytes, rule), validationCodes.badEnvelope, name);
});

t.test('envelope: the payload may contain unknown fields, in well-formed protobuf', async (t) => {
  const channel = bytesField(4, toUtf8('main'));
  const unknown = fromHex('980605' + 'a106' + '0102030405060708' + 'aa0600' + 'b506' + '01020304');
  const cases: [string, Uint8Array, ValidationCode][] = [
    [
      'unknown fields of every kind',
      rawEnvelope({ channel: concat([channel, unknown]) }),
      validationCodes.valid,
    ],
    [
      'a type written as 0',
      rawEnvelope({ channel: concat([fromHex('0800'), channel]) }),
      validationCodes.valid,
    ],
    [
      'an empty data field',
      rawEnvelope({
        payload: concat([
          messageField(1, messageField(1, channel), messageField(2, bytesField(1, creator))),
          messageField(2),
        ]),
      }),
      validationCodes.valid,
    ],
    [
      'a channel that is not UTF-8',
      rawEnvelope({ channel: fromHex('2201ff') }),
      validationCodes.wrongChannel,
    ],
    [
      'no header at all',
      rawEnvelope({ payload: bytesField(2, toUtf8('x')) }),
      validationCodes.wrongChannel,
    ],
    [
      'a field twice',
      rawEnvelope({ channel: concat([channel, channel]) }),
      validationCodes.badPayload,
    ],
    [
      'an unknown field twice',
      rawEnvelope({ channel: concat([channel, fromHex('980605980605')]) }),
      validationCodes.badPayload,
    ],
    [
      'fields out of order',
      rawEnvelope({ channel: concat([channel, uintField(1, 3)]) }),
      validationCodes.badPayload,
    ],
    [
      'a type that is not a varint',
      rawEnvelope({ channel: concat([fromHex('0a00'), channel]) }),
      validationCodes.badPayload,
    ],
    [
      'a channel that is a varint',
      rawEnvelope({ channel: fromHex('2001') }),
      validationCodes.badPayload,
    ],
    [
      'a timestamp that is a varint',
      rawEnvelope({ channel: concat([fromHex('1801'), channel]) }),
      validationCodes.badPayload,
    ],
    [
      'a timestamp that is not a message',
      rawEnvelope({ channel: concat([fromHex('1a01ff'), channel]) }),
      validationCodes.valid,
    ],
    [
      'a padded varint',
      rawEnvelope({ channel: concat([fromHex('088000'), channel]) }),
      validationCodes.badPayload,
    ],
    ['field number 0', rawEnvelope({ channel: fromHex('0001') }), validationCodes.badPayload],
    [
      'a group',
      rawEnvelope({ channel: concat([channel, fromHex('9b069c06')]) }),
      validationCodes.badPayload,
    ],
    [
      'a field number beyond 29 bits',
      rawEnvelope({ channel: concat([channel, fromHex('808080801000')]) }),
      validationCodes.badPayload,
    ],
    [
      'a varint of 64 bits',
      rawEnvelope({ channel: concat([channel, fromHex('30ffffffffffffffffff01')]) }),
      validationCodes.valid,
    ],
    [
      'a varint beyond 64 bits',
      rawEnvelope({ channel: concat([channel, fromHex('30ffffffffffffffffff02')]) }),
      validationCodes.badPayload,
    ],
    [
      'a cut signature header',
      rawEnvelope({ signer: fromHex('0a05') }),
      validationCodes.badPayload,
    ],
    ['a cut header', rawEnvelope({ header: fromHex('0a05') }), validationCodes.badPayload],
    ['a cut payload', rawEnvelope({ payload: fromHex('0a05') }), validationCodes.badPayload],
  ];
  for (const [name, bytes, code] of cases) t.equal(validateEnvelope(bytes, rule), code, name);
});

t.test('envelope: the first failed check determines the validation code', async (t) => {
  const large = { data: new Uint8Array(300) };
  const config = { type: headerTypes.config };
  const unlistedCreator = { creator: serializedIdentity('Org', 'other') };
  const other = { channel: 'other' };
  t.equal(
    validateEnvelope(envelopeOf({ ...other, ...large, ...config, ...unlistedCreator }), rule),
    validationCodes.wrongChannel,
  );
  t.equal(
    validateEnvelope(envelopeOf({ ...large, ...config, ...unlistedCreator }), rule),
    validationCodes.tooLarge,
  );
  t.equal(
    validateEnvelope(envelopeOf({ ...config, ...unlistedCreator }), rule),
    validationCodes.wrongType,
  );
  t.equal(validateEnvelope(envelopeOf(unlistedCreator), rule), validationCodes.notAWriter);
  t.equal(
    validateEnvelope(envelopeOf(unlistedCreator), { ...rule, writers: 'anyone' }),
    validationCodes.valid,
  );
  t.equal(
    validateEnvelope(envelopeOf({}), { ...rule, envelopeBytesMax: envelopeOf({}).length }),
    validationCodes.valid,
  );
});

t.test('envelope: clients may submit only messages and endorser transactions', async (t) => {
  const allowed = Object.values(headerTypes).filter(
    (type) => validateEnvelope(envelopeOf({ type }), rule) === validationCodes.valid,
  );
  t.strictSame(allowed, [headerTypes.message, headerTypes.endorserTransaction]);
  t.equal(
    validateEnvelope(envelopeOf({ type: 2 ** 32 + 3 }), rule),
    validationCodes.wrongType,
    'the type is compared as a 64-bit value',
  );
});

t.test('envelope ID: the hash of the whole envelope if nonce or creator is empty', async (t) => {
  const empty = new Uint8Array(0);
  t.strictSame(computeEnvelopeId(sha256, envelopeOf({})), sha256(headers.nonce, creator));
  for (const bytes of [
    envelopeOf({ nonce: empty }),
    envelopeOf({ creator: empty }),
    Uint8Array.of(1),
  ]) {
    t.strictSame(computeEnvelopeId(sha256, bytes), sha256(bytes));
  }
});

t.test('list: splits into the encoded items, and rejects lengths that do not match', async (t) => {
  const items = [envelopeOf({}), new Uint8Array(0), envelopeOf({ data: new Uint8Array(150) })];
  const list = encodeList(items);
  t.strictSame(splitList(list), items);
  t.strictSame(splitList(new Uint8Array(0)), []);
  t.equal(splitList(list.subarray(0, -1)), undefined);
  t.equal(splitList(concat([list, fromHex('8000')])), undefined);
});

t.test('serialized identity: parses what it encodes, and rejects other encodings', async (t) => {
  t.strictSame(parseSerializedIdentity(creator), { mspId: 'Org', idBytes: toUtf8('pem') });
  t.equal(parseSerializedIdentity(concat([creator, uintField(3, 1)])), undefined);
});
