/**
 * Creates a long chain quickly: signs blocks with the orderers' own keys and writes them to their
 * folders, with a stable checkpoint at the end. The orderers continue from there when they start.
 */

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { diskFolder } from '../../base/io/disk.ts';
import { makeDurable } from '../../base/io/durable-folder.ts';
import { toHex } from '../../base/text.ts';
import { type Network, ordererHome, readGenesisFile } from '../../cli/network/home.ts';
import { encodeBlock, hashData, headerDer } from '../../ledger/block.ts';
import {
  certificateMetadata,
  consenterMetadata,
  metadataValue,
  signBlock,
} from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto, signerFromPem } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { computeEnvelopeId, splitList } from '../../ledger/envelope.ts';
import { epochNonce } from '../../ledger/epoch-nonce.ts';
import { concat } from '../../ledger/protobuf.ts';
import { openStore } from '../../ledger/store/disk-store.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import type { NewBlock, Store } from '../../ledger/store-interface.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { ChannelState } from '../../orderer/blocks/channel-state.ts';
import { encodeRecord } from '../../orderer/consensus/pbft/wire/records.ts';
import { signedBody } from '../../orderer/consensus/pbft/wire/signed-messages.ts';
import { recordKinds } from '../../orderer/encoding/record-kinds.ts';
import { openJournal } from '../../orderer/journal/disk-journal.ts';
import { formatCount, showProgress } from '../harness/report.ts';
import { EnvelopeGenerator } from '../rest/envelope-generator.ts';

const { sha256 } = nodeCrypto;
/** Maximum number of bytes that wait for the disk, as in an orderer. */
const pendingBytesMax = 8 << 20;
/** Maximum size of the sample that `writeLongChain` returns. */
const sampleBytesMax = 256 << 20;

export type ChainShape = {
  readonly blocks: number;
  readonly perBlock: number;
  readonly envelopeBytes: number;
};

/**
 * Writes a chain to these orderers, which must be a quorum and must never have run. Returns its
 * first blocks, up to 256 MiB.
 */
export async function writeLongChain(
  network: Network,
  ids: readonly number[],
  shape: ChainShape,
): Promise<readonly NewBlock[]> {
  const { config, newBlock: genesis } = readGenesis(nodeCrypto, readGenesisFile(network.home));
  const homes = ids.map((id) => ordererHome(network.home, id));
  const signers = homes.map((home) => signerFromPem(readFileSync(join(home, 'key.pem'), 'utf8')));
  const [firstHome = '', ...otherHomes] = homes;
  const store = await openStore({ home: diskFolder(firstHome), crypto: nodeCrypto });
  const sign = (metadata: Uint8Array, header: Uint8Array) =>
    signers.map((signer, i) =>
      signBlock({ id: i + 1, signer }, epochNonce(config.hash), metadata, header),
    );
  const sample: NewBlock[] = [genesis];
  let bytes = 0;
  store.append(genesis);
  await appendAll(
    store,
    generateBlocks(genesis, { ...shape, channel: config.channel }, sign),
    (block) => {
      bytes += sizeOfBlock(block);
      if (bytes <= sampleBytesMax) sample.push(block);
    },
  );
  const { height, tip } = store;
  await store.close();
  for (const home of otherHomes) {
    for (const name of ['ledger', 'tip']) {
      await cp(join(firstHome, name), join(home, name), { recursive: true });
    }
    // Otherwise the kernel would write the copies during the measurement.
    await makeDurable(join(home, 'ledger'));
  }
  await writeCheckpoint(config, signers, { height, tip }, homes, ids);
  return sample;
}

export const sizeOfBlock = ({ parts }: NewBlock): number =>
  parts.reduce((sum, part) => sum + part.length, 0);

/** Appends blocks, waits whenever the disk is behind, and returns when all are durable. */
export async function appendAll(
  store: Store,
  blocks: Iterable<NewBlock>,
  onBlock?: (block: NewBlock) => void,
): Promise<void> {
  for (const block of blocks) {
    store.append(block);
    onBlock?.(block);
    // Waiting for all blocks would include the delay before the last, small write.
    while (store.waitingBytes > pendingBytesMax) await whenDurable(store, store.durableHeight + 1);
  }
  await whenDurable(store);
}

/** The blocks after `first`, up to the number `shape.blocks`. `sign` signs metadata and header. */
export function* generateBlocks(
  first: Pick<NewBlock, 'number' | 'headerHash'>,
  { channel, blocks, perBlock, envelopeBytes }: ChainShape & { readonly channel: string },
  sign: (metadata: Uint8Array, header: Uint8Array) => readonly BlockSignature[],
): Generator<NewBlock> {
  const options = { channel, creator: randomBytes(124), size: envelopeBytes };
  const generator = new EnvelopeGenerator(options);
  const list = generator.createList(perBlock);
  let previousHash = first.headerHash;
  for (let number = first.number + 1; number <= blocks; number++) {
    const envelopes = splitList(generator.renewList(list)) ?? [];
    const header = { number, previousHash, dataHash: hashData(sha256, envelopes) };
    const headerBytes = headerDer(header);
    const metadata = metadataValue(0, consenterMetadata({ sequence: number, timeMs: Date.now() }));
    const slots = certificateMetadata(metadata, sign(metadata, headerBytes), 0);
    previousHash = sha256(headerBytes);
    yield {
      number,
      headerHash: previousHash,
      parts: [encodeBlock({ header, data: envelopes, metadata: slots })],
      envelopeIds: concat(envelopes.map((envelope) => computeEnvelopeId(sha256, envelope))),
    };
    if (number % 1_000 === 0) showProgress(`Creating block ${formatCount(number)} …`);
  }
}

/** Writes a stable checkpoint at the end of the chain to the journals. `signers`: the keys of the replicas, by position. */
async function writeCheckpoint(
  config: ChannelConfig,
  signers: readonly Signer[],
  { height, tip }: Pick<Store, 'height' | 'tip'>,
  homes: readonly string[],
  ids: readonly number[],
): Promise<void> {
  const { window, checkpointInterval, referencesMax } = config.settings;
  const genesis = config.hash;
  const n = config.consenters.length;
  const state = new ChannelState(n, window, { height, tip: toHex(tip), lastConfigBlock: 0 });
  state.sequence = Math.ceil(height / checkpointInterval) * checkpointInterval;
  state.timeMs = Date.now();
  const encoded = state.encode();
  const checkpoint = {
    sequence: state.sequence,
    height,
    tip: toHex(tip),
    state: toHex(sha256(encoded)),
  };
  const context = { epoch: genesis, n, window, referencesMax, sha256 };
  const signedBytes = signedBody(context, { kind: 'checkpoint', ...checkpoint, proof: '' });
  const signatures = signers.map((signer, replica) => ({
    replica,
    proof: toHex(signer.sign(signedBytes)),
  }));
  const stableRecord = encodeRecord({ kind: 'stable', certificate: { ...checkpoint, signatures } });
  for (const [replica, home] of homes.entries()) {
    const folder = diskFolder(home).folder('journal');
    const journalOptions = { folder, orderer: ids[replica]!, genesis, mode: 'sync' } as const;
    const { journal } = await openJournal(journalOptions, () => {});
    journal.append(recordKinds.state, state.sequence, 0, [encoded]);
    journal.append(stableRecord.kind, stableRecord.sequence, stableRecord.view, [
      stableRecord.bytes,
    ]);
    await journal.close();
  }
}
