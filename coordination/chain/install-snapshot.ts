/** Checks a snapshot file that an operator has copied, and puts it into the gateway's folder. */
import { mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import { auditBlock, auditNextBlock } from '../../ledger/verify/audit.ts';
import { AppliedChain } from './applied-chain.ts';
import { findFork } from './chain-outline.ts';
import { type FetchOptions, fetchSnapshot } from './fetch-snapshot.ts';
import { describeError, escapeControls } from './log.ts';
import { OperatorError } from './operator-error.ts';
import { isPruned, liarsAmong, type OrdererConnection } from './orderer-selector.ts';
import { RemoteChain } from './remote-chain.ts';
import { type Credentials, readSnapshot, storeSnapshot } from './snapshot-file.ts';
import { saveSnapshot, snapshotName } from './snapshots.ts';

const fetchTimeoutMs = 5_000;

export type InstallOptions = FetchOptions & { readonly orderers: readonly OrdererConnection[] };

export type InstalledSnapshot = {
  readonly file: string;
  readonly appliedChain: AppliedChain;
  readonly digest: string;
  /** The first block that was skipped, if the file was too old. */
  readonly skippedFrom?: number;
};

export type InstallRequest = {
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
      throw new OperatorError(`${source}: ${describeError(error)}`);
    },
  );
  if (request.digest !== undefined && ![digest, signedDigest].includes(request.digest))
    throw new OperatorError(`${source} has the digest ${digest}, not ${request.digest}`);
  const skipped = request.acceptLoss ? await skipPrunedBlocks(appliedChain, options) : undefined;
  if (skipped !== undefined) return skipped;
  await confirmPosition(appliedChain, options);
  await mkdir(snapshotFolder, { recursive: true, mode: 0o700 });
  const file = join(snapshotFolder, snapshotName(appliedChain));
  await storeSnapshot(file, (await open(source)).createReadStream());
  return { file, appliedChain, digest };
}

async function confirmPosition(
  appliedChain: AppliedChain,
  { credentials, orderers }: InstallOptions,
): Promise<void> {
  const attempts = orderers.map((orderer) => confirmAt(orderer, appliedChain, credentials));
  const errors: unknown[] | undefined = await Promise.any(attempts).then(
    () => undefined,
    (error: AggregateError) => error.errors,
  );
  if (errors === undefined) return;
  const { height } = appliedChain.head;
  if (errors.some(isPruned))
    throw new OperatorError(
      `the snapshot is too old: the orderers that respond have pruned block ${height}. Copy the newest one of a running gateway. ` +
        'If no gateway has the tree any more, --accept-loss continues with this file, and loses all later writes',
    );
  const why = escapeControls(describeError(errors[0]).slice(0, 300));
  throw new OperatorError(
    `no orderer confirms that the snapshot belongs before block ${height} (${orderers[0]?.url}: ${why})`,
  );
}

/** Rejects unless the orderer has a certified block that follows the snapshot, or is its last one. */
async function confirmAt(
  orderer: OrdererConnection,
  { head }: AppliedChain,
  { crypto }: Credentials,
): Promise<void> {
  const fetchBlock = async (number: number): Promise<Uint8Array | undefined> =>
    (await orderer.blocks(number, 1, AbortSignal.timeout(fetchTimeoutMs)))[0];
  const next = await fetchBlock(head.height).catch((error) => {
    if (isPruned(error)) throw error;
    return undefined;
  });
  if (next !== undefined) {
    const audited = auditNextBlock(crypto, head, next);
    if (typeof audited === 'string') throw new Error(audited);
    return;
  }
  // The chain may end with the snapshot. If that is with a config block, reading the file has verified it.
  const last = (await fetchBlock(head.height - 1)) ?? empty;
  if (head.config.block === head.height - 1 && equalBytes(head.config.hash, head.tip)) return;
  const audited = auditBlock(crypto, head.config, last);
  if (typeof audited === 'string') throw new Error(audited);
  if (audited.head.height !== head.height || !equalBytes(audited.head.tip, head.tip))
    throw new Error(`its block ${head.height - 1} is another one`);
}

/**
 * Moves the tree to the end of the chain. That loses nothing if no gateway wrote after the snapshot, as
 * when other transactions have displaced the blocks of the service. Only the operator can know that.
 * Resolves to undefined if an orderer still has the blocks after the snapshot.
 */
async function skipPrunedBlocks(
  old: AppliedChain,
  options: InstallOptions,
): Promise<InstalledSnapshot | undefined> {
  const { credentials, orderers, snapshotFolder } = options;
  const explain = (error: unknown): never => {
    throw new OperatorError(escapeControls(describeError(error).slice(0, 400)));
  };
  const liarsMax = liarsAmong(orderers, old.head.config.faultModel);
  const { signal } = new AbortController();
  const chain = await RemoteChain.open({ credentials, orderers, liarsMax, signal }).catch(explain);
  if (findFork(credentials.crypto, old, chain.outline) !== undefined)
    throw new OperatorError('the snapshot is of a chain that a restore has abandoned');
  if (chain.oldestBlocks[0]! <= old.head.height) return undefined;
  if (await fetchSnapshot(chain, options, old.head.height).catch(explain))
    throw new OperatorError(
      'the chain has a later snapshot, so nothing needs to be lost. Start the gateway, which fetches it',
    );
  const { head, configBlocks } = chain.outline;
  const appliedChain = new AppliedChain(credentials.crypto, head, [...configBlocks], old.state);
  const saved = await saveSnapshot(snapshotFolder, appliedChain, credentials);
  return { ...saved, appliedChain, skippedFrom: old.head.height };
}
