/** Puts a snapshot into the gateway's folder: a file that an operator has copied, or an empty tree. */
import { mkdir, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../base/attempt.ts';
import type { ChainBlock } from '../../client/light/light-client.ts';
import { readBlockContent } from '../state/apply.ts';
import { AppliedChain } from './applied-chain.ts';
import { ChainReader, type ChainSources, type CurrentChain } from './current-chain.ts';
import { type FetchOptions, fetchSnapshot } from './fetch-snapshot.ts';
import { describeError } from './log.ts';
import { OperatorError } from './operator-error.ts';
import { readSnapshot, storeSnapshot } from './snapshot-file.ts';
import { saveSnapshot, snapshotName } from './snapshots.ts';

/** An orderer that sends so many of the blocks that others have pruned is taken to have them all. */
const sampleBlocks = 64;

/** This many of the newest blocks are searched for signs of a tree before an empty one is installed. */
const searchedBlocks = 1_024;

type InstallOptions = FetchOptions & ChainSources;

type InstalledSnapshot = {
  readonly file: string;
  readonly appliedChain: AppliedChain;
  readonly digest: string;
  /** The first block that was skipped, if the file was too old. */
  readonly skippedFrom?: number;
};

type InstallRequest = {
  /** The digest that another gateway has logged for the same height. */
  readonly digest?: string | undefined;
  /**
   * Applies if the orderers have pruned the blocks that follow the snapshot. If it is true, the gateway
   * keeps the tree of the snapshot, and continues at the end of the chain without the writes in between.
   */
  readonly acceptLoss?: boolean | undefined;
};

/**
 * Throws an OperatorError if no client of the channel has signed the file. It also throws one if no
 * orderer has the blocks that follow the snapshot, unless the request accepts their loss.
 */
export async function installSnapshot(
  source: string,
  options: InstallOptions,
  request: InstallRequest = {},
): Promise<InstalledSnapshot> {
  const { credentials, snapshotFolder } = options;
  const { appliedChain, digest, signedDigest } = await readSnapshot(source, credentials).catch(
    (error) => {
      throw new OperatorError(`${source}: ${messageOf(error)}`);
    },
  );
  if (request.digest !== undefined && ![digest, signedDigest].includes(request.digest))
    throw new OperatorError(`${source} has the digest ${digest}, not ${request.digest}`);
  const { head } = appliedChain;
  const unconfirmed = (why: unknown): never => {
    throw new OperatorError(
      `the orderers do not confirm that the snapshot belongs before block ${head.height} (${describeError(why)})`,
    );
  };
  const chain = await new ChainReader(options).open().catch(unconfirmed);
  if (await chain.hasAbandoned(appliedChain).catch(unconfirmed))
    unconfirmed('their chain is another one, as after a restore');
  if (await isTooOld(chain, head.height)) {
    if (request.acceptLoss) return skipPrunedBlocks(chain, appliedChain, options);
    throw new OperatorError(
      `the snapshot is too old: the orderers that respond have pruned block ${head.height}. Copy the newest one of a running gateway. ` +
        'If no gateway has the tree any more, --accept-loss continues with this file, and loses all later writes',
    );
  }
  if (!(await chain.contains(head).catch(unconfirmed))) unconfirmed('they lack its last block');
  await mkdir(snapshotFolder, { recursive: true, mode: 0o700 });
  const file = join(snapshotFolder, snapshotName(appliedChain));
  await storeSnapshot(file, (await open(source)).createReadStream());
  return { file, appliedChain, digest };
}

/**
 * For a channel that was pruned before its first gateway ran. Only the operator can know that the pruned blocks had no
 * tree. Throws an OperatorError if the chain or the folder shows one, or if no block is pruned.
 */
export async function installEmptyTree(options: InstallOptions): Promise<InstalledSnapshot> {
  const { snapshotFolder } = options;
  const names = await readdir(snapshotFolder).catch(() => []);
  const file = names.find((name) => name.endsWith('.snapshot'));
  if (file !== undefined)
    throw new OperatorError(
      `${join(snapshotFolder, file)} has a tree already. Start the gateway, or move that file away`,
    );
  const chain = await new ChainReader(options).open().catch(explain);
  if (!(await isTooOld(chain, 1)))
    throw new OperatorError('the orderers have all blocks, so a gateway needs none. Start it');
  const from = Math.max(chain.oldest, chain.survey.height - searchedBlocks);
  const hasOperations = (block: ChainBlock): boolean =>
    readBlockContent(block.config, block).bundles.some(
      ({ bundle }) => bundle.operations.length > 0,
    );
  if ((await chain.read(from, searchedBlocks, hasOperations).catch(explain)).includes(true))
    throw new OperatorError(
      'a gateway has served a tree in this channel. Start the new gateway, whose log says how to get that tree',
    );
  return skipPrunedBlocks(
    chain,
    AppliedChain.initial(options.credentials.crypto, options.credentials.genesis),
    options,
  );
}

function explain(error: unknown): never {
  throw new OperatorError(describeError(error));
}

/** An orderer's word that it has kept the blocks is not enough: a liar could then forbid `--accept-loss`. */
async function isTooOld(chain: CurrentChain, height: number): Promise<boolean> {
  if (height >= chain.oldest) return false;
  return chain
    .read(height, sampleBlocks, () => {})
    .then(
      () => false,
      () => true,
    );
}

/**
 * Moves the tree to the end of the chain. That loses nothing if no gateway wrote after the snapshot, as
 * when other transactions have displaced the blocks of the service. Only the operator can know that.
 */
async function skipPrunedBlocks(
  chain: CurrentChain,
  old: AppliedChain,
  options: InstallOptions,
): Promise<InstalledSnapshot> {
  const { credentials, snapshotFolder } = options;
  if (await fetchSnapshot(chain, options, old.head.height).catch(explain))
    throw new OperatorError(
      'the chain has a later snapshot, so nothing needs to be lost. Start the gateway, which fetches it',
    );
  const head = await chain.head().catch(explain);
  const appliedChain = new AppliedChain(
    credentials.crypto,
    head,
    chain.configBlocksBelow(head.height),
    old.state,
  );
  await mkdir(snapshotFolder, { recursive: true, mode: 0o700 });
  const saved = await saveSnapshot(snapshotFolder, appliedChain, credentials);
  return { ...saved, appliedChain, skippedFrom: old.head.height };
}
