/**
 * Creates the test vectors in `docs/examples/vectors.json` from fixed keys, with the project's own
 * encoders. `node out/test/examples/vectors.js` prints them.
 */
import { createPrivateKey } from 'node:crypto';
import { p256 } from '@noble/curves/nist.js';
import { fromBase64, toBase64, toHex } from '../../base/text.ts';
import { encodeBlock, headerDer, headerHash, parseBlock } from '../../ledger/block.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { operatorRestartBlock, type RestartChange } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto, signerFromKey } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import {
  computeEnvelopeId,
  encodeEnvelope,
  encodePayload,
  parseHeaders,
  serializedIdentity,
  signedEnvelope,
} from '../../ledger/envelope.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { bytesField, concat, getBytes } from '../../ledger/protobuf.ts';
import { configUpdate } from '../../ledger/updates/update.ts';
import { makeReceipt, type Receipt } from '../../ledger/verify/receipt.ts';
import { type BlockSigner, certifiedBlock } from '../support/certified-block.ts';

const { sha256 } = nodeCrypto;
const channel = 'main';
const timeMs = 1_700_000_000_000;
const filled = (length: number, byte: number) => new Uint8Array(length).fill(byte);

/** PKCS #8 up to the 32 bytes of the private key. */
const keyPrefixes = {
  ed25519: '302e020100300506032b657004220420',
  p256: '3041020100301306072a8648ce3d020106082a8648ce3d030107042730250201010420',
};

/** The private key is 32 times this byte. ECDSA follows RFC 6979, so that its signatures are fixed. */
function fixedSigner(byte: number, algorithm: keyof typeof keyPrefixes = 'ed25519'): Signer {
  const secret = filled(32, byte);
  const der = Buffer.from(keyPrefixes[algorithm] + toHex(secret), 'hex');
  const signer = signerFromKey(createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }));
  if (algorithm === 'ed25519') return signer;
  return { ...signer, sign: (message) => p256.sign(message, secret, { format: 'der' }) };
}

function signed(signer: Signer, data: Uint8Array, nonceByte: number): Uint8Array {
  const creator = serializedIdentity('ClientMSP', signer.publicKeyPem);
  const nonce = filled(24, nonceByte);
  const payload = encodePayload({ type: 0, channel, timestampMs: timeMs, creator, nonce, data });
  return encodeEnvelope(payload, signer.sign(payload));
}

function envelopeVector(algorithm: keyof typeof keyPrefixes) {
  const signer = fixedSigner(1, algorithm);
  const envelope = signed(signer, Buffer.from('hello'), 2);
  return {
    ...{ algorithm, privateKey: toHex(filled(32, 1)), pem: signer.publicKeyPem },
    ...{ mspId: 'ClientMSP', channel, seconds: timeMs / 1000, nonce: toHex(filled(24, 2)) },
    data: 'hello',
    id: toHex(computeEnvelopeId(sha256, envelope)),
    payload: toHex(getBytes(envelope, 1)),
    signature: toHex(getBytes(envelope, 2)),
    envelope: toHex(envelope),
  };
}

function headerVector(number: number) {
  const header = { number, previousHash: filled(number && 32, 3), dataHash: filled(32, 4) };
  return {
    ...{ number, previousHash: toHex(header.previousHash), dataHash: toHex(header.dataHash) },
    der: toHex(headerDer(header)),
    hash: toHex(headerHash(sha256, header)),
  };
}

// The chain. Orderer 2 has a P-256 key. Block 2 adds orderer 5, and block 4 replaces 4 and 5.
// Block 6 changes the fault model to `crash`, and block 8 changes it back. Block 10 sets
// `strictBlocks`. The orderers' signatures before it name no epoch, as those of earlier versions.
const client = fixedSigner(1);
const orderer = (id: number): BlockSigner => ({
  id,
  signer: fixedSigner(16 + id, id === 2 ? 'p256' : 'ed25519'),
});
const orderers = (...ids: number[]) => ids.map(orderer);
const consenters = (...ids: number[]) =>
  orderers(...ids).map(({ id, signer }) => ({
    ...{ id, host: 'localhost', port: 8000 + id },
    ...{ mspId: 'OrdererMSP', identity: signer.publicKeyPem },
  }));
const admins = [1, 2].map((id) => {
  const signer = fixedSigner(32 + id);
  return { id, signer, identity: serializedIdentity('AdminMSP', signer.publicKeyPem) };
});
const transaction = (text: string, nonceByte: number) =>
  signed(client, Buffer.from(text), nonceByte);
const after = (previous: Uint8Array, data: Uint8Array[], signers: BlockSigner[], lastConfig = 0) =>
  certifiedBlock(previous, data, signers, { lastConfig, timeMs });

const genesisOptions = {
  channel,
  consenters: consenters(1, 2, 3, 4),
  writers: [serializedIdentity('ClientMSP', client.publicKeyPem)],
  administrators: admins.map(({ identity }) => identity),
  timestampMs: timeMs,
  nonce: filled(24, 0),
};
const genesis = makeGenesis(genesisOptions);
const [hello, world] = [transaction('hello', 2), transaction('world', 3)];
const block1 = after(genesis, [hello, world], orderers(1, 2, 3));
const update = configUpdate(
  nodeCrypto,
  genesis,
  { consenters: consenters(1, 2, 3, 4, 5) },
  [admins[0]!, admins[1]!],
  { timestampMs: timeMs, nonce: filled(24, 4) },
);
const block2 = after(block1, [update], orderers(2, 3, 4), 2);
const block3 = after(block2, [transaction('changed', 5)], orderers(1, 2, 4, 5), 2);
const restart = (signers: BlockSigner[], change: RestartChange = {}) =>
  operatorRestartBlock(nodeCrypto, channelConfig(nodeCrypto, block2), block3, signers, {
    consenters: consenters(1, 2, 3, 6, 7),
    ...change,
  });
const block4 = restart(admins);
const block5 = after(block4, [transaction('restarted', 6)], orderers(1, 3, 6, 7), 4);
const changeModel = (configBlock: Uint8Array, faultModel: FaultModelName) =>
  configUpdate(nodeCrypto, configBlock, { settings: { faultModel } }, [admins[0]!, admins[1]!], {
    timestampMs: timeMs,
    nonce: filled(24, faultModel.length),
  });
const block6 = after(block5, [changeModel(block4, 'crash')], orderers(1, 2, 3, 6), 6);
const block7 = after(block6, [transaction('crash', 7)], orderers(1, 3, 6), 6);
const block8 = after(block7, [changeModel(block6, 'byzantine')], orderers(2, 3, 7), 8);
const block9 = after(block8, [transaction('byzantine', 8)], orderers(1, 2, 3, 7), 8);
const strictUpdate = configUpdate(
  nodeCrypto,
  block8,
  { settings: { strictBlocks: true } },
  [admins[0]!, admins[1]!],
  { timestampMs: timeMs, nonce: filled(24, 10) },
);
/** As `after`, with signatures that name the epoch of `configBlock`. */
function inEpoch(
  configBlock: Uint8Array,
  ...[previous, data, signers, lastConfig = 0]: Parameters<typeof after>
) {
  const epoch = channelConfig(nodeCrypto, configBlock).hash;
  return certifiedBlock(previous, data, signers, { lastConfig, timeMs, epoch });
}
const block10 = inEpoch(block8, block9, [strictUpdate], orderers(1, 2, 3, 7), 10);
const afterBlock10 = [block10, [transaction('strict', 9)], orderers(1, 2, 6, 7), 10] as Parameters<
  typeof after
>;
const block11 = inEpoch(block10, ...afterBlock10);

function receiptOf(blockBytes: Uint8Array, configBlocks: Uint8Array[] = [], index = 0): Receipt {
  const genesisHash = toHex(headerHash(sha256, parseBlock(genesis)!.header));
  return makeReceipt(nodeCrypto, { channel, genesisHash, blockBytes, index, configBlocks })!;
}

const receipts = {
  first: receiptOf(block1),
  config: receiptOf(block2),
  changed: receiptOf(block3, [block2]),
  restart: receiptOf(block4, [block2]),
  restarted: receiptOf(block5, [block2, block4]),
  crash: receiptOf(block7, [block2, block4, block6]),
  returned: receiptOf(block9, [block2, block4, block6, block8]),
  strict: receiptOf(block11, [block2, block4, block6, block8, block10]),
};

function forgery(
  step: number,
  what: string,
  name: keyof typeof receipts,
  change: Partial<Receipt>,
) {
  const differing = Object.entries(change).filter(
    ([member, value]) => JSON.stringify(value) !== JSON.stringify(receipts[name][member as 'id']),
  );
  return { step, what, receipt: name, replace: Object.fromEntries(differing) };
}

/** The header DER is at the end of data that three orderers have signed for a client. */
function receiptFromSignedData(): Partial<Receipt> {
  const { header } = parseBlock(block1)!;
  const identifier = (id: number) => concat([Uint8Array.of(8, id), bytesField(2, filled(24, 0))]);
  const tail = (id: number) => concat([identifier(id), headerDer(header)]);
  const payload = (id: number) => getBytes(signed(client, tail(id), 7), 1);
  return {
    metadataValue: toBase64(payload(1).subarray(0, -tail(1).length)),
    signatures: orderers(1, 3, 4).map(({ id, signer }) => ({
      consenter: id,
      identifierHeader: toBase64(identifier(id)),
      signature: toBase64(signer.sign(payload(id))),
    })),
  };
}

/** The block is split at the borders of an envelope that is the data of another one. */
function receiptFromInnerEnvelope(): Receipt {
  const outer = Buffer.from(signed(client, hello, 8));
  const at = outer.indexOf(hello);
  const data = [outer.subarray(0, at), hello, outer.subarray(at + hello.length)];
  const block = parseBlock(after(genesis, [outer], orderers(1, 2, 3)))!;
  return receiptOf(encodeBlock({ ...block, data }), [], 1);
}

function withHighS(item: Receipt['signatures'][number]): Receipt['signatures'][number] {
  const { r, s } = p256.Signature.fromBytes(fromBase64(item.signature)!, 'der');
  const high = new p256.Signature(r, p256.Point.Fn.ORDER - s);
  return { ...item, signature: toBase64(high.toBytes('der')) };
}

function createForgeries() {
  const { first, changed, restarted, crash, returned } = receipts;
  const [one, two, three] = [first.signatures[0]!, first.signatures[1]!, first.signatures[2]!];
  const other = transaction('forged', 2);
  const otherAdmins = { administrators: [admins[0]!.identity] } as RestartChange;
  const twin = makeGenesis({ ...genesisOptions, nonce: filled(24, 1) });
  const { creator } = parseHeaders(getBytes(hello, 1))!;
  const fields = {
    type: 0,
    timestampMs: timeMs,
    creator,
    nonce: filled(24, 2),
    data: Buffer.from('hello'),
  };
  const ofOtherChannel = signedEnvelope(client, { ...fields, channel: 'other' });
  const withOneOf = (block: Uint8Array) => ({
    signatures: [receiptOf(block).signatures[0]!, ...receipts.strict.signatures.slice(1)],
  });
  return [
    forgery(
      1,
      'data inside a transaction is taken for an envelope',
      'first',
      receiptFromInnerEnvelope(),
    ),
    forgery(
      1,
      'signatures of data are taken for those of a block',
      'first',
      receiptFromSignedData(),
    ),
    forgery(2, 'the envelope is replaced', 'first', {
      envelope: toBase64(other),
      inclusion: { kind: 'data', envelopes: [other, world].map(toBase64) },
    }),
    forgery(
      3,
      'a restart changes the administrators',
      'restart',
      receiptOf(restart(admins, otherAdmins), [block2]),
    ),
    forgery(4, 'the block has another number', 'first', {
      header: { ...first.header, number: '7' },
    }),
    forgery(4, 'a signature is missing', 'first', { signatures: [one, two] }),
    forgery(4, 'a signature is repeated', 'first', {
      signatures: [one, two, { ...one, consenter: 3 }],
    }),
    forgery(4, 'a signature has a high s', 'first', { signatures: [one, withHighS(two), three] }),
    forgery(4, 'three of five orderers are no quorum', 'changed', {
      signatures: changed.signatures.slice(1),
    }),
    forgery(
      4,
      'one of two administrators signs a restart',
      'restart',
      receiptOf(restart([admins[0]!]), [block2]),
    ),
    forgery(
      4,
      'orderers sign a restart',
      'restart',
      receiptOf(restart(orderers(1, 2, 3, 4)), [block2]),
    ),
    forgery(
      4,
      'administrators sign an ordinary block',
      'first',
      receiptOf(after(genesis, [hello, world], admins)),
    ),
    forgery(4, 'replaced orderers sign', 'restarted', {
      signatures: receiptOf(after(block4, [transaction('restarted', 6)], orderers(1, 3, 4, 5), 4))
        .signatures,
    }),
    forgery(4, 'two of five orderers are no quorum in crash', 'crash', {
      signatures: crash.signatures.slice(1),
    }),
    forgery(4, 'three of five orderers sign the change to crash', 'crash', {
      members: {
        configBlock: '6',
        blocks: [
          block2,
          block4,
          after(block5, [changeModel(block4, 'crash')], orderers(1, 3, 6), 6),
        ].map(toBase64),
      },
    }),
    forgery(4, 'three of five orderers sign after the return to byzantine', 'returned', {
      signatures: returned.signatures.slice(1),
    }),
    forgery(5, 'the only config block is left out', 'changed', {
      signatures: changed.signatures.slice(0, 3),
      members: { configBlock: '0', blocks: [] },
    }),
    forgery(5, 'the first config block is left out', 'restarted', {
      members: { ...restarted.members, blocks: restarted.members.blocks.slice(1) },
    }),
    forgery(
      5,
      'the block is of another channel',
      'first',
      receiptOf(after(twin, [ofOtherChannel], orderers(1, 2, 3))),
    ),
    forgery(
      5,
      'the block is of another chain with the same name',
      'first',
      receiptOf(inEpoch(twin, twin, [hello], orderers(1, 2, 3))),
    ),
    forgery(
      5,
      'a signature under a strict config names no epoch',
      'strict',
      withOneOf(after(...afterBlock10)),
    ),
    forgery(
      5,
      'a signature under a strict config names an earlier epoch',
      'strict',
      withOneOf(inEpoch(block8, ...afterBlock10)),
    ),
    forgery(6, 'the index is that of another envelope', 'first', { index: 1 }),
    forgery(6, 'the id is that of another envelope', 'first', { id: changed.id }),
    forgery(7, 'the channel has another name', 'first', { channel: 'other' }),
  ];
}

export const vectors = {
  envelopes: [envelopeVector('ed25519'), envelopeVector('p256')],
  headers: [0, 1, 128, 65_536].map(headerVector),
  genesis: toBase64(genesis),
  receipts,
  forgeries: createForgeries(),
};

if (process.argv[1] === import.meta.filename) console.log(JSON.stringify(vectors, null, 2));
