/**
 * Joining a channel by a later config block, which the administrator trusts. Its hashes prove all
 * blocks before it, which this orderer copies from others before it opens the channel.
 */
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { diskFolder } from '../../base/io/disk.ts';
import { writeFileDurably } from '../../base/io/durable-write.ts';
import { parseBlock, parseBlockHeader } from '../../ledger/block.ts';
import { readAgreedTime } from '../../ledger/certificate.ts';
import { isOwnBlock } from '../../ledger/config/config.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { concat, empty, equalBytes, getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { openStore } from '../../ledger/store/disk-store.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { genesisFile } from '../../orderer/host/channels/channel-folders.ts';
import { oneOfMany } from '../../orderer/host/channels/open-storage.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import { sharedBlockVerifier } from '../../orderer/verification/block-verifier-pool.ts';
import {
  blockBytesMax,
  type CopyContext,
  createSourceTurns,
  downloadBlocks,
  type TrySources,
} from './chain-download.ts';
import { ChainHashes } from './chain-hashes.ts';
import { joinFile, journalOwner } from './channel-folder.ts';

const hashesFile = 'join.hashes';

type OnboardingOptions = CopyContext & {
  /** The channel's folder. */
  readonly folder: string;
  readonly joinBlock: Uint8Array;
  readonly isSelf: (consenter: { readonly identity: string }) => boolean;
  readonly onHeight: (height: number) => void;
  readonly onFatal: (error: Error) => void;
};

/**
 * Copies the chain up to the joined block, and continues an interrupted copy. Resolves early if the
 * channel is closed.
 */
export async function copyChain(options: OnboardingOptions): Promise<void> {
  const { folder, joinBlock, signal, log, onHeight, onFatal } = options;
  const { header } = parseBlock(joinBlock)!;
  const home = diskFolder(folder);
  const onNote = (note: string): void => log({ level: 'warn', message: 'ledger', note });
  const store = await openStore({ home, crypto, onFatal, onNote });
  const unsubscribe = store.onDurable(onHeight);
  try {
    onHeight(store.height);
    const trySources = createSourceTurns(options);
    const hashes = await ChainHashes.create(join(folder, hashesFile), header);
    try {
      while (hashes.from > store.height && !signal.aborted)
        await trySources((source) => hashes.extend(source, store.height));
      if (signal.aborted) return;
      const genesisBlock = await findGenesisBlock(options, hashes, trySources);
      if (genesisBlock === undefined) return;
      const { config, hash: genesis, newBlock } = readGenesis(crypto, genesisBlock);
      store.append(newBlock);
      const configs = new ConfigHistory(config);
      await configs.load(crypto, store);
      const select = async (run: VerifiedBlocks) =>
        checkJoinedBlock(await hashes.select(run), joinBlock);
      await downloadBlocks(options, header.number + 1, select, store, configs, sharedBlockVerifier);
      if (signal.aborted) return;
      const joined = await store.block(header.number);
      const journal = home.folder('journal');
      const wasOrderedByOthers = joined.kind === 'block' && !isOwnBlock(joined.bytes);
      const isNew = [header.number, header.number + 1].some(
        (number) => !configs.at(number).consenters.some(options.isSelf),
      );
      // Followers, and consenters that this config adds, get an empty journal. Earlier consenters
      // have lost theirs, and must not vote in this epoch. An interrupted call may have created it.
      if ((wasOrderedByOthers || isNew) && !existsSync(journal.path))
        await createJournal({ folder: journal, orderer: journalOwner, genesis, ...oneOfMany });
    } finally {
      await hashes.close();
    }
  } finally {
    unsubscribe();
    await store.close();
  }
  await rm(join(folder, joinFile));
  await home.sync();
}

/**
 * Refuses a run in which the joined block has other signed metadata than the administrator's copy, which
 * Verbatim's orderers ordered. No hash covers it, and in a Raft channel one orderer can sign its own. It
 * could so make the block look like one of Fabric's orderers, after which this orderer would vote at once.
 */
function checkJoinedBlock(run: VerifiedBlocks, joinBlock: Uint8Array): VerifiedBlocks {
  const signedValue = (bytes: Uint8Array) =>
    getBytes(parseBlock(bytes)?.metadata[0] ?? empty, proto.Metadata.value);
  const { number } = parseBlockHeader(joinBlock)!;
  const copy = run.blocks.find((block) => block.number === number);
  if (copy === undefined) return run;
  const trusted = signedValue(joinBlock);
  const isOwn = readAgreedTime(getBytes(trusted, proto.OrdererBlockMetadata.consenterMetadata)) > 0;
  if (!isOwn || equalBytes(signedValue(concat(copy.parts)), trusted)) return run;
  return {
    ...run,
    blocks: [],
    configBlocks: [],
    error: `block ${number} has other metadata than the joined block`,
  };
}

/** Block 0: from the folder, or from the first orderer that has it. */
async function findGenesisBlock(
  options: OnboardingOptions,
  hashes: ChainHashes,
  trySources: TrySources,
): Promise<Uint8Array | undefined> {
  const file = join(options.folder, genesisFile);
  if (existsSync(file)) return readFile(file);
  const found = await trySources(async (source) => {
    const [bytes = empty] = await source.blocks(0, 1, blockBytesMax);
    // The hash proves only the header. `readGenesis` also compares the data with it.
    if (!(await hashes.has(0, readGenesis(crypto, bytes).hash)))
      throw new Error('it has another block 0 than the joined chain');
    return bytes;
  });
  if (found !== undefined) await writeFileDurably(file, found);
  return found;
}
