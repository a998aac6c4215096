/**
 * Lets other orderers confirm the config block that one orderer delivers. An update of Fabric names only
 * the versions of what it replaces, so one that was built on a forged config is valid in the real channel,
 * with the forger's keys in it. The commands have no block 0 of further channels, so the light client gets the
 * delivered block as its root, and only orderers that have the same block count.
 */
import { isDeepStrictEqual } from 'node:util';
import { Failure } from '../../base/failure.ts';
import type { VerifiedConfig } from '../../client/light/configs.ts';
import type { Source } from '../../client/light/source.ts';
import { Surveyor } from '../../client/light/survey.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
import type { SeekBound } from '../../fabric/channels/seek-info.ts';
import { lastConfigOf } from '../../fabric/participation/block-lookup.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { channelConfig, orderOf } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { waitOut } from '../terminal/progress.ts';
import { type FabricNetwork, ordererAddress } from './home.ts';

/** Other orderers, of which `needed` must have the same config. Both values come from the operator, never from an orderer. */
export type Witnesses = { readonly addresses: readonly string[]; readonly needed: number };

type FetchBlock = (
  address: string,
  position: SeekBound,
  signal: AbortSignal,
) => Promise<Uint8Array>;

/**
 * The witnesses for orderer `id`. The fault model is not known before the config is, so this assumes the model
 * with the most liars. The source and its witnesses are then at most a quorum, which an update needs anyway.
 */
export function witnessesOf(network: FabricNetwork, id: number): Witnesses {
  const others = network.orderers.filter((other) => other !== id);
  return {
    addresses: others.map((other) => ordererAddress(network, other)),
    needed: faultModelOf('hybrid', network.orderers.length).b,
  };
}

/**
 * True if both have the same header, data, sequence and time. Each orderer may have collected other signatures. An
 * orderer that joins with a block of a false time would refuse every true copy of it.
 */
export function isSameBlock(a: Uint8Array, b: Uint8Array): boolean {
  const [first, second] = [parseBlock(a), parseBlock(b)].map(
    (block) => block && [encodeBlock({ ...block, metadata: [] }), orderOf(block)],
  );
  return first !== undefined && isDeepStrictEqual(first, second);
}

export const toRoot = (bytes: Uint8Array): VerifiedConfig => ({
  ...channelConfig(nodeCrypto, bytes),
  ...{ bytes, isRestart: false, history: '', previous: undefined },
});

/** The result of `fetchNewest`, as soon as it is confirmed. Any orderer may lag, so all are asked again until then. */
export async function fetchConfirmedBlock(
  { address, witnesses }: { readonly address: string; readonly witnesses?: Witnesses },
  timeoutMs: number,
  fetchNewest: () => Promise<Uint8Array>,
  fetchBlock: FetchBlock,
): Promise<Uint8Array> {
  if (!witnesses?.needed) return fetchNewest();
  const { addresses, needed } = witnesses;
  let block: Uint8Array | undefined;
  const doubt = await waitOut(timeoutMs, async () => {
    block = await fetchNewest();
    return findDoubt(block, [address, ...addresses], needed, fetchBlock).catch(
      ({ message }: Error) => message,
    );
  });
  if (doubt === undefined) return block!;
  throw new Failure(
    'unverified',
    `The config of the orderer at ${address} is not confirmed: ${needed} of the others must have the same. Start those that are down, and stop or replace one that keeps differing from the rest.\n  ${doubt}`,
  );
}

async function findDoubt(
  block: Uint8Array,
  addresses: readonly string[],
  needed: number,
  fetchBlock: FetchBlock,
): Promise<string | undefined> {
  const root = toRoot(block);
  const sources = addresses.map(
    (url): Source => ({
      url,
      async state(signal) {
        if (!isSameBlock(await fetchBlock(url, root.block, signal), block))
          throw new Error(`The orderer at ${url} has another config.`);
        return { height: lastConfigOf(await fetchBlock(url, 'newest', signal)) + 1, oldest: 0 };
      },
      blocks: async (from, _, signal) => [
        from === root.block ? block : await fetchBlock(url, from, signal),
      ],
      lastConfigAt: async (number, signal) =>
        number === root.block ? number : lastConfigOf(await fetchBlock(url, number, signal)),
    }),
  );
  // Where the operator has named only f witnesses, each is needed. The survey would be content with half of them.
  for (const { url, state } of needed === sources.length - 1 ? sources : []) {
    const { height } = await state(new AbortController().signal);
    if (height !== root.block + 1) return `The orderer at ${url} has a later one.`;
  }
  const surveyor = new Surveyor({ crypto: nodeCrypto, root, sources, runtime: systemRuntime });
  const { config, doubt, answers, failures } = await surveyor.survey('config', undefined);
  if (config === root && doubt === undefined) return undefined;
  return [
    ...answers.flatMap(({ source, config }) =>
      config === root ? [] : `The orderer at ${source.url} has a later one.`,
    ),
    ...[...failures].map(([{ url }, error]) => `${url}: ${(error as Error).message}`),
  ].join('\n  ');
}
