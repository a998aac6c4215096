import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import t from 'tap';
import { encodeBlock, headerDer, parseBlock } from '../../ledger/block.ts';
import { certificateMetadata, parseCertificate, signBlock } from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { verifyEach } from '../../ledger/crypto-interface.ts';
import { epochNonce } from '../../ledger/epoch-nonce.ts';
import { verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import type { DecidedBlock } from '../../orderer/blocks/assembler.ts';
import { Certifier } from '../../orderer/blocks/certifier.ts';
import { readSignatures, signatureFrame } from '../../orderer/blocks/signature-frames.ts';
import { ByteWriter } from '../../orderer/encoding/bytes.ts';
import { noopEquivocationDetector } from '../support/noop-equivocation.ts';
import { SignedChain } from '../support/signed-chain.ts';

const unusedPorts = {
  epoch: { id: randomBytes(32) },
  blockSigner: { sign: () => assert.fail('no block is decided') },
  onInvalidSignature: () => assert.fail('no signature is verified'),
};

t.test(
  'certifier: signatures with an overlong nonce are not forwarded from a fetched certificate',
  async (t) => {
    const chain = new SignedChain(4);
    chain.extend('hello');
    const { config, signers, blocks } = chain;
    const block = parseBlock(blocks[1]!)!;
    const { value, signatures, lastConfig } = parseCertificate(block.metadata)!;
    const byzantine = { id: 1, signer: signers[0]! };
    const longNonce = signBlock(byzantine, randomBytes(100), value, headerDer(block.header));
    const metadata = certificateMetadata(value, [longNonce, ...signatures.slice(1)], lastConfig);
    const bytes = encodeBlock({ ...block, metadata });
    t.equal(
      verifyBlocks({ crypto: nodeCrypto, config }, 1, [bytes]).error,
      undefined,
      'the certificate is valid',
    );

    const request = new ByteWriter(8).u64(1).finish();
    const frames = await readSignatures(
      request,
      {
        block: async (number) => (number === 1 ? { kind: 'block', bytes } : { kind: 'missing' }),
      },
      config.consenters,
    );
    const dependencies = {
      signatories: config.consenters,
      ...unusedPorts,
      equivocationDetector: noopEquivocationDetector(),
    };
    const certifier = new Certifier({ self: 3, quorum: 3, window: 8 }, dependencies, 1);
    const outcomes = frames.map((frame) => certifier.onSignature(1, frame));
    t.strictSame(outcomes, ['handled', 'handled']);
  },
);

t.test('certifier: the debug log says why a signature is not counted', async (t) => {
  const { config, signers, blocks } = new SignedChain(4);
  const block = parseBlock(blocks[0]!)!;
  const log: (string | number | undefined)[][] = [];
  const certifier = new Certifier(
    { self: 3, quorum: 3, window: 8 },
    {
      signatories: config.consenters,
      ...unusedPorts,
      equivocationDetector: noopEquivocationDetector(),
      trace: (_message, { reason, replica, block }) => log.push([reason, replica, block]),
    },
    1,
  );
  for (const number of [0, 1, 99]) {
    const signed = {
      number,
      headerDer: headerDer(block.header),
      metadataValue: new Uint8Array(0),
    };
    const { id } = config.consenters[2]!;
    const consenter = { id, signer: signers[2]! };
    const signature = signBlock(consenter, randomBytes(24), signed.metadataValue, signed.headerDer);
    certifier.onSignature(2, signatureFrame(signed, signature, false));
  }
  t.equal(log.length, 3);
  t.match(log, [
    [/is certified/, 2, 0],
    [/not decided/, 2, 1],
    [/far ahead/, 2, 99],
  ]);
});

t.test(
  'certifier: few replicas are asked for missing signatures, and more each time',
  async (t) => {
    const { consenters: signatories } = new SignedChain(10).config;
    const certifier = new Certifier(
      { self: 8, quorum: 7, window: 8 },
      { signatories, ...unusedPorts, equivocationDetector: noopEquivocationDetector() },
      1,
    );
    const block = { number: 1, headerDer: new Uint8Array(1), metadataValue: new Uint8Array(1) };
    certifier.addBlock(block as DecidedBlock, undefined);
    const requests = Array.from({ length: 80 }, () => certifier.tick()).flat();
    t.strictSame(
      requests.map(({ to }) => to),
      [[9, 0, 1], [9, 0, 1, 2, 3, 4], 'all', 'all'],
    );
  },
);

t.test('certifier: waiting blocks are verified together, and a forgery is replaced', async (t) => {
  const { config, signers } = new SignedChain(7);
  const groupSizes: number[] = [];
  const forgers: number[] = [];
  const certifier = new Certifier(
    { self: 6, quorum: 5, window: 8 },
    {
      signatories: config.consenters,
      ...unusedPorts,
      equivocationDetector: noopEquivocationDetector(),
      onInvalidSignature: (replica) => forgers.push(replica),
      verifyAll(keys, messages, signatures) {
        groupSizes.push(keys.length);
        return verifyEach(keys, messages, signatures);
      },
    },
    1,
  );
  const forgersByBlock = [[], [1], [0, 5]];
  for (const [index, forging] of forgersByBlock.entries()) {
    const block = { number: index + 1, headerDer: randomBytes(8), metadataValue: randomBytes(8) };
    certifier.addBlock(block as unknown as DecidedBlock, undefined);
    for (let replica = 0; replica < 6; replica++) {
      const named = { id: replica + 1, signer: signers[forging.includes(replica) ? 6 : replica]! };
      const signature = signBlock(named, randomBytes(24), block.metadataValue, block.headerDer);
      certifier.onSignature(replica, signatureFrame(block, signature, false));
    }
  }
  const takeSigners = () => certifier.takeCertified()?.signatures.map(({ consenter }) => consenter);
  t.strictSame(takeSigners(), [1, 2, 3, 4, 5]);
  t.strictSame(groupSizes, [15], 'a quorum for each of the three blocks');
  t.strictSame(takeSigners(), [1, 3, 4, 5, 6]);
  t.equal(takeSigners(), undefined, 'four valid signatures are no certificate');
  t.strictSame(groupSizes, [15, 2]);
  t.strictSame(forgers, [1, 0, 5]);
});

t.test('certifier: under strictBlocks only signatures that name the epoch count', async (t) => {
  const { config, signers } = new SignedChain(4);
  const own = epochNonce(unusedPorts.epoch.id);
  const nonces = [randomBytes(24), epochNonce(randomBytes(32)), own, own];
  const dependencies = {
    signatories: config.consenters,
    ...unusedPorts,
    equivocationDetector: noopEquivocationDetector(),
  };
  for (const strictBlocks of [true, false]) {
    const certifier = new Certifier(
      { self: 3, quorum: 2, window: 8, strictBlocks },
      dependencies,
      1,
    );
    const block = { number: 1, headerDer: randomBytes(8), metadataValue: randomBytes(8) };
    certifier.addBlock(block as unknown as DecidedBlock, undefined);
    for (const [replica, nonce] of nonces.entries()) {
      const named = { id: replica + 1, signer: signers[replica]! };
      const signature = signBlock(named, nonce, block.metadataValue, block.headerDer);
      t.equal(certifier.onSignature(replica, signatureFrame(block, signature, false)), 'handled');
    }
    const counted = certifier.takeCertified()?.signatures.map(({ consenter }) => consenter);
    t.strictSame(counted, strictBlocks ? [3, 4] : [1, 2]);
  }
});

t.test('certifier: signatures of the consenters of another epoch are not forwarded', async (t) => {
  const chain = new SignedChain(4);
  const signatories = chain.config.consenters;
  chain.reconfigure(7);
  chain.extend('signed by the consenters 1 to 5');
  const block = async (number: number) => {
    const bytes = chain.blocks[number];
    return bytes ? ({ kind: 'block', bytes } as const) : ({ kind: 'missing' } as const);
  };
  const frames = await readSignatures(new ByteWriter(8).u64(1).finish(), { block }, signatories);
  const dependencies = {
    signatories,
    ...unusedPorts,
    equivocationDetector: noopEquivocationDetector(),
  };
  const certifier = new Certifier({ self: 3, quorum: 3, window: 8 }, dependencies, 1);
  t.strictSame([...new Set(frames.map((frame) => certifier.onSignature(1, frame)))], ['handled']);
});
