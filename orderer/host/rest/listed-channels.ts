/**
 * Lets an orderer of a consortium run the channels that its first channel lists, and no others. So no member
 * needs a role at another's orderer. The folder of a channel that is no longer listed is kept.
 */
import { withTimeout } from '../../../base/signals.ts';
import { toHex } from '../../../base/text.ts';
import type { Fetch } from '../../../client/transport/fetch.ts';
import { fetchStoredBlock } from '../../../client/transport/stored-blocks.ts';
import type { ChannelConfig } from '../../../ledger/config/config.ts';
import { memberOf } from '../../../ledger/config/consortium.ts';
import { approversOf, foundedBlocks } from '../../../ledger/consortium/history.ts';
import { fastestCrypto as crypto } from '../../../ledger/crypto/sodium.ts';
import { readGenesis } from '../../../ledger/verify/audit.ts';
import type { Log } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import { markAsVoted, mayHaveVoted, type NamedChain } from './kept-channels.ts';
import type { ChainStart, FurtherChannels } from './participation.ts';

/** The first channel at one moment. */
export type FirstChannel = {
  /** All of them, from block 0. */
  readonly configs: readonly ChannelConfig[];
  readonly isRecovering: boolean;
  readBlock(number: number): Promise<Uint8Array>;
};

export type ListOptions = {
  readonly id: number;
  readonly further: FurtherChannels;
  readonly peerFetch: Fetch;
  readonly signal: AbortSignal;
  readonly log: Log;
};

const fetchTimeoutMs = 10_000;

const listedIn = ({ consortium }: ChannelConfig): NamedChain[] =>
  consortium?.channels.map(({ name, genesis }) => ({ name, genesis: toHex(genesis) })) ?? [];
const isBlock0Of = ({ genesis }: NamedChain, block: Uint8Array): boolean =>
  toHex(readGenesis(crypto, block).hash) === genesis;

/** Joins and leaves channels as the newest config says. False if that has failed for one, and is to be repeated. */
export async function followList(first: FirstChannel, options: ListOptions): Promise<boolean> {
  const { further, signal, log } = options;
  const listed = new Map(listedIn(first.configs.at(-1)!).map((chain) => [chain.name, chain]));
  async function follow(name: string, chain: NamedChain | undefined): Promise<void> {
    if (further.names().includes(name)) {
      const { genesis } = await further.readChain(name);
      // A channel whose block 0 is damaged reports that itself.
      if (chain === undefined || ![chain.genesis, ''].includes(genesis))
        await further.leave(name, 'kept');
    }
    if (chain === undefined) return;
    if (!further.names().includes(name))
      await further.enter(chain, () => findStart(chain, first, options));
    // If the folder is lost, the orderer joins again by itself.
    if (!mayHaveVoted(further.parent, chain)) await markAsVoted(further.parent, chain);
  }
  let isDone = true;
  for (const channel of new Set([...further.names(), ...listed.keys()])) {
    if (signal.aborted) return false;
    await follow(channel, listed.get(channel)).catch((error) => {
      const why = describeError(error);
      log({ level: 'error', message: 'channel not joined or left as listed', channel, why });
      isDone = false;
    });
  }
  return isDone;
}

/** Block 0 follows from the config that has founded the channel, unless the channel is older than the consortium. */
async function findStart(
  chain: NamedChain,
  first: FirstChannel,
  options: ListOptions,
): Promise<ChainStart> {
  const { configs, readBlock } = first;
  const founding = configs.findIndex((config) =>
    listedIn(config).some(({ genesis }) => genesis === chain.genesis),
  );
  const founded = foundedBlocks(crypto, await readBlock(configs[founding]!.block));
  const block = founded.find((each) => isBlock0Of(chain, each));
  return block === undefined
    ? { block: await fetchBlock0(chain, configs.at(-1)!, options), isNew: false }
    : { block, isNew: !(await hasLostVotesSince(founding, first, options.id)) };
}

/**
 * An orderer that was restored from a backup may have voted in a channel of which it has no trace. It is then
 * recovering in the first channel, or a later config there has readmitted it.
 */
async function hasLostVotesSince(start: number, first: FirstChannel, id: number): Promise<boolean> {
  const { configs, readBlock, isRecovering } = first;
  for (let index = start + 1; index < configs.length; index++) {
    const before = configs[index - 1]!;
    const { kind, names } = approversOf(crypto, before, await readBlock(configs[index]!.block));
    const isOwn = names.some((name) => name === memberOf(before, id)?.name);
    if (kind === 'restart' || (kind === 'new-epoch' && isOwn)) return true;
  }
  return isRecovering;
}

async function fetchBlock0(
  chain: NamedChain,
  { consenters }: ChannelConfig,
  { id, peerFetch, signal }: ListOptions,
): Promise<Uint8Array> {
  for (const { addresses } of consenters.filter((other) => other.id !== id)) {
    const base = `${addresses?.api}/v1/channels/${chain.name}`;
    const block = await withTimeout(signal, fetchTimeoutMs, async (timeout) => {
      const claimed = await fetchStoredBlock(base, 0, timeout, peerFetch);
      return isBlock0Of(chain, claimed) ? claimed : undefined;
    }).catch(() => undefined);
    if (block !== undefined) return block;
  }
  throw new Error('no other orderer has returned its block 0');
}
