import { createSign } from 'node:crypto';
import t from 'tap';
import { channelConfig } from '../../ledger/config/config.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { hasHighS } from '../../ledger/crypto/strict-ecdsa.ts';
import {
  computeEnvelopeId,
  encodeEnvelope,
  encodeList,
  encodePayload,
  parseEnvelope,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { createRejectionDescriber } from '../../orderer/api-adapter/rejection-details.ts';
import { toHex } from '../../orderer/encoding/bytes.ts';
import { Writer } from '../support/fake-port.ts';

const writer = new Writer();
const good = writer.envelope('hello');
const { payload, signature } = parseEnvelope(good)!;
const { publicKeyPem } = generateSigner('ed25519').signer;
const config = channelConfig(
  nodeCrypto,
  makeGenesis({
    channel: 'main',
    consenters: [{ id: 1, host: 'a', port: 1, mspId: 'Orderers', identity: publicKeyPem }],
    writers: 'anyone',
    administrators: [writer.creator],
    timestampMs: 0,
    nonce: new Uint8Array(24),
  }),
);

/** An envelope signed by OpenSSL with a high S, as half of its signatures have. */
function envelopeWithHighS(): Uint8Array {
  const { signer, privateKeyPem } = generateSigner('p256');
  const creator = serializedIdentity('Clients', signer.publicKeyPem);
  const payload = encodePayload({
    type: 0,
    channel: 'main',
    timestampMs: 0,
    creator,
    nonce: new Uint8Array(24),
    data: new Uint8Array(1),
  });
  for (;;) {
    const der = createSign('sha256').update(payload).sign(privateKeyPem);
    if (hasHighS(der)) return encodeEnvelope(payload, der);
  }
}

t.test('rejection details: name what is wrong with the envelope', async (t) => {
  const rows = [
    ['bad-envelope', Buffer.from('hello'), /byte 0 is 0x68, not 0x0a \(5 bytes in all\)/],
    ['bad-envelope', good.subarray(0, -9), /signature .* 64 bytes.* 55 /],
    ['bad-envelope', Buffer.concat([good, Buffer.alloc(2)]), /2 bytes follow the signature/],
    ['bad-envelope', encodeEnvelope(payload, new Uint8Array(0)), /signature is (empty|missing)/],
    ['bad-envelope', encodeEnvelope(signature, signature), /not a canonical common\.Payload/],
    ['no-such-channel', writer.envelope('a', { channel: 'other' }), /"other", not "main"/],
    ['too-large', good, new RegExp(`has ${good.length} bytes.*envelopeBytesMax is \\d+`)],
    ['wrong-type', writer.envelope('a', { type: 5 }), /type is 5/],
    ['bad-signature', envelopeWithHighS(), /above half/],
    ['bad-signature', encodeEnvelope(payload, signature.subarray(1)), /has 63 bytes/],
    ['pool-full', good, /Too many transactions[^.]*\.$/],
  ] as const;
  const list = encodeList(rows.map(([, envelope]) => envelope));
  const describe = createRejectionDescriber(list, config, nodeCrypto.sha256);
  for (const [index, [code, , detail]] of rows.entries()) {
    const item = { id: undefined, code, why: undefined };
    t.match(describe(index, item).detail, detail);
  }
});

t.test('rejection details: an envelope for another channel has its ID', async (t) => {
  const other = writer.envelope('a', { channel: 'other' });
  const describe = createRejectionDescriber(encodeList([good, other]), config, nodeCrypto.sha256);
  const item = { id: '0'.repeat(64), code: 'no-such-channel', why: undefined } as const;
  t.equal(describe(1, item).id, toHex(computeEnvelopeId(nodeCrypto.sha256, other)));
  t.equal(describe(0, item).id, toHex(computeEnvelopeId(nodeCrypto.sha256, good)));
});

t.test('rejection details: say how a creator differs from the listed writer', async (t) => {
  const pem = generateSigner('p256').signer.publicKeyPem;
  const listed = { ...config, writers: [writer.creator, serializedIdentity('ClientMSP', pem)] };
  const [begin, first, second, end] = pem.split('\n');
  const rows = [
    ['ClientMSP', pem.replaceAll('\n', '\r\n'), /has CRLF .* of LF line ends; it/],
    ['ClientMSP', pem.trimEnd(), /has no final newline .* one final newline; it/],
    ['ClientMSP', `${begin}\n${first}${second}\n${end}\n`, /124 characters .* instead of 64/],
    ['ClientMSP', `\n${pem}`, /white space before BEGIN/],
    ['ClientMSP', `\ufeff${pem}`, /byte order mark/],
    ['Org1MSP', pem, /listed, .*"Org1MSP" .*"ClientMSP"\.$/],
    ['', pem.trimEnd(), /MSP ID is "" .*"ClientMSP", .*PEM has no final/],
    [
      'ClientMSP',
      `${first}${second}`,
      /must be an Ed25519 or uncompressed P-256 public key in PEM/,
    ],
    ['ClientMSP', publicKeyPem, /not listed.*network writers add/],
  ] as const;
  const details = rows.map(([mspId, written, expected]) => {
    const creator = serializedIdentity(mspId, written);
    const headers = { type: 0, channel: 'main', timestampMs: 0, nonce: new Uint8Array(24) };
    const envelope = encodeEnvelope(encodePayload({ ...headers, creator, data: good }), signature);
    const describe = createRejectionDescriber(encodeList([envelope]), listed, nodeCrypto.sha256);
    const { detail } = describe(0, { id: undefined, code: 'not-a-writer', why: undefined });
    t.match(detail, expected);
    return detail;
  });
  t.equal(JSON.parse(/must be exactly (".*")\.$/.exec(details[0]!)![1]!), pem);
});
