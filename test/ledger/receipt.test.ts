import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import t from 'tap';
import { fromBase64, toBase64, toHex } from '../../base/text.ts';
import { encodeBlock, hashData, headerDer } from '../../ledger/block.ts';
import {
  certificateMetadata,
  consenterMetadata,
  metadataValue,
  signBlock,
} from '../../ledger/certificate.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import {
  encodeEnvelope,
  encodePayload,
  headerTypes,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';
import { makeReceipt, type Receipt, verifyReceipt } from '../../ledger/verify/receipt.ts';
import { Auditor } from '../support/auditor.ts';
import { root } from '../support/sources.ts';
import { fabricChain, fabricConfigBlocks, fabricGenesis, flipped } from '../support/vectors.ts';

/**
 * A chain made by Verbatim: block 0, and block 1 with three envelopes, signed by three of four
 * consenters.
 */
const signers = ['ed25519', 'p256', 'ed25519', 'ed25519'] as const;
const consenters = signers.map((algorithm, index) => {
  const { signer } = generateSigner(algorithm);
  const member = {
    id: index + 1,
    host: 'localhost',
    port: 1,
    mspId: 'Orderer',
    identity: signer.publicKeyPem,
  };
  return { signer, member };
});
const genesis = makeGenesis({
  channel: 'main',
  consenters: consenters.map(({ member }) => member),
  writers: 'anyone',
  administrators: [],
  timestampMs: 1_700_000_000_000,
  nonce: new Uint8Array(24).fill(1),
});
const { genesisHash } = new Auditor(nodeCrypto, genesis);
const envelopes = ['one', 'two', 'three'].map((text) => {
  const payload = encodePayload({
    type: headerTypes.message,
    channel: 'main',
    timestampMs: 0,
    creator: serializedIdentity('Client', 'pem'),
    nonce: toUtf8(text),
    data: toUtf8(text),
  });
  return encodeEnvelope(payload, Uint8Array.of(1));
});
const header = {
  number: 1,
  previousHash: genesisHash,
  dataHash: hashData(nodeCrypto.sha256, envelopes),
};
const value = metadataValue(0, consenterMetadata({ sequence: 1, timeMs: 1_700_000_000_001 }));
const signatures = consenters
  .slice(1)
  .map(({ signer, member: { id } }) =>
    signBlock({ id, signer }, new Uint8Array(24).fill(id), value, headerDer(header)),
  );
const blockBytes = encodeBlock({
  header,
  data: envelopes,
  metadata: certificateMetadata(value, signatures, 0),
});

const source = { channel: 'main', genesisHash: toHex(genesisHash), blockBytes, index: 1 };
const receipt = makeReceipt(nodeCrypto, source) as Receipt;
const expectedVerdict = {
  ok: true,
  signatures: 3,
  quorum: 3,
  n: 4,
  faultModel: { name: 'byzantine', n: 4, f: 1, b: 1, quorum: 3 },
  block: 1,
  index: 1,
  writers: 'anyone',
  timeMs: 1_700_000_000_001,
  ordererKeys: consenters.map(({ member }) => member.identity),
};

t.test('receipt: verifies with each crypto implementation', async (t) => {
  t.equal(new Auditor(nodeCrypto, genesis).check(blockBytes), undefined);
  const asJson = JSON.parse(JSON.stringify(receipt));
  t.strictSame(verifyReceipt(nodeCrypto, asJson, genesis), expectedVerdict);
  t.strictSame(verifyReceipt(portableCrypto, asJson, genesis), expectedVerdict);
  t.strictSame(fromBase64(receipt.envelope), envelopes[1]);
});

t.test('receipt: none for an envelope that the block does not contain', async (t) => {
  t.equal(makeReceipt(nodeCrypto, { ...source, index: 3 }), undefined);
  t.equal(makeReceipt(nodeCrypto, { ...source, blockBytes: new Uint8Array(5) }), undefined);
});

t.test('receipt: a change of any value makes it invalid', async (t) => {
  let parts = 0;
  /** The same JSON with one value changed, for each value. */
  function* variants(json: unknown): Generator<unknown> {
    if (typeof json === 'string') {
      yield `${json.slice(0, -1)}${json.endsWith('0') ? '1' : '0'}`;
      yield '';
    } else if (typeof json === 'number') yield json + 1;
    else if (Array.isArray(json)) {
      yield [...json, json[0]];
      yield json.length > 0 ? json.slice(1) : 5;
      for (const [index, item] of json.entries())
        for (const other of variants(item)) yield json.with(index, other);
    } else if (typeof json === 'object' && json !== null) {
      yield { ...json, more: 1 };
      for (const [name, item] of Object.entries(json)) {
        for (const other of [undefined, null, ...variants(item)]) yield { ...json, [name]: other };
      }
    }
  }
  for (const changed of variants(JSON.parse(JSON.stringify(receipt)))) {
    parts++;
    const verdict = verifyReceipt(nodeCrypto, changed, genesis);
    if (verdict.ok || verdict.why === '') t.fail(JSON.stringify(changed));
  }
  t.ok(parts > 100, `${parts} changes`);
});

t.test('receipt: verifies only against block 0 of its own chain', async (t) => {
  t.match(verifyReceipt(nodeCrypto, receipt, fabricGenesis), { ok: false });
  t.match(verifyReceipt(nodeCrypto, receipt, flipped(genesis, genesis.length - 20)), { ok: false });
  t.match(verifyReceipt(nodeCrypto, receipt, new Uint8Array(0)), {
    ok: false,
    why: /valid genesis/,
  });
});

t.test('receipt: rejects the same bytes split into other envelopes', async (t) => {
  const [one, two, three] = receipt.inclusion.envelopes.map(
    (text) => fromBase64(text) as Uint8Array,
  ) as [Uint8Array, Uint8Array, Uint8Array];
  const moved = [one.subarray(0, -1), Uint8Array.of(one.at(-1) as number, ...two), three].map(
    toBase64,
  );
  const forged = { ...receipt, envelope: moved[1], inclusion: { kind: 'data', envelopes: moved } };
  t.match(verifyReceipt(nodeCrypto, forged, genesis), {
    ok: false,
    why: /envelope .*not canonically/,
  });
});

t.test('receipt: verifies for a real Fabric chain, across config changes', async (t) => {
  const fabric = {
    channel: 'mychannel',
    genesisHash: toHex(new Auditor(nodeCrypto, fabricGenesis).genesisHash),
    index: 0,
  };
  const data = makeReceipt(nodeCrypto, {
    ...fabric,
    blockBytes: fabricChain(3)[4] as Uint8Array,
  });
  t.match(verifyReceipt(nodeCrypto, data, fabricGenesis), { ok: true, block: 5 });
  const [update, second] = fabricConfigBlocks() as [Uint8Array, Uint8Array];
  const config = makeReceipt(nodeCrypto, {
    ...fabric,
    blockBytes: second,
    configBlocks: [update],
  });
  t.match(verifyReceipt(nodeCrypto, config, fabricGenesis), { ok: true, block: 2 });
  const gap = makeReceipt(nodeCrypto, { ...fabric, blockBytes: second });
  t.match(verifyReceipt(nodeCrypto, gap, fabricGenesis), {
    ok: false,
    why: /has config 2, expected config 1/,
  });
});

t.test('receipt: those of a released version stay valid', async (t) => {
  const file = join(root, 'test/vectors/released/receipts-12.json.br');
  const released = JSON.parse(brotliDecompressSync(readFileSync(file)).toString());
  const verdicts = released.receipts.map((receipt: unknown) =>
    verifyReceipt(nodeCrypto, receipt, Buffer.from(released.genesis, 'base64')),
  );
  const models = ['byzantine', 'byzantine', 'crash', 'crash'];
  t.match(
    verdicts,
    models.map((name) => ({ ok: true, faultModel: { name } })),
  );
});
