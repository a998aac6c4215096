/**
 * Lets other orderers confirm the config block that one orderer delivers. An update of Fabric names only
 * the versions of what it replaces, so one that was built on a forged config is valid in the real channel,
 * with the forger's keys in it. Verifying the chain would not do: the commands have no block 0 of further
 * channels, and a certificate does not show that a config is the newest.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConfigSource, ConfigTree, lastConfigOf } from '../../client/light/configs.ts';
import type { SeekBound } from '../../fabric/channels/seek-info.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { Failure } from '../terminal/failure.ts';
import { type FabricNetwork, ordererAddress } from './home.ts';

/** Other orderers, of which `needed` must have the same config. Both values come from the operator, never from an orderer. */
export type Witnesses = { readonly addresses: readonly string[]; readonly needed: number };

type Source = { readonly address: string; readonly witnesses?: Witnesses };

type FetchNewest = (address: string, signal?: AbortSignal) => Promise<Uint8Array>;
type FetchBlock = (
  address: string,
  position: SeekBound,
  signal: AbortSignal,
) => Promise<Uint8Array>;

const pollIntervalMs = 200;
/** The time in which an orderer can show that a config is outdated. */
const objectionMs = 2_000;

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

/** True if both have the same header and data. Each orderer may have collected other signatures. */
export function isSameBlock(a: Uint8Array, b: Uint8Array): boolean {
  const [first, second] = [a, b].map((bytes) => {
    const block = parseBlock(bytes);
    return block && encodeBlock({ ...block, metadata: [] });
  });
  return first !== undefined && second !== undefined && equalBytes(first, second);
}

/**
 * The config block that the source and enough witnesses have, once no orderer shows a later one. A liar and an orderer
 * that lags agree on an outdated config, in which a command would not find the consenter that it is to remove.
 */
export async function fetchConfirmedBlock(
  source: Source,
  timeoutMs: number,
  fetchNewest: FetchNewest,
  fetchBlock: FetchBlock,
): Promise<Uint8Array> {
  for (const endMs = performance.now() + timeoutMs; ; await sleep(pollIntervalMs)) {
    const block = await fetchWitnessedBlock(source, timeoutMs, fetchNewest);
    const ahead = await findOrdererAhead(block, source.witnesses?.addresses ?? [], fetchBlock);
    if (ahead === undefined) return block;
    if (performance.now() >= endMs)
      throw new Failure(
        'unverified',
        `The config of the orderer at ${source.address} is not confirmed: the orderer at ${ahead} has a later one. Stop or replace one that keeps differing from the rest.`,
      );
  }
}

/** An orderer with later configs that the light client verifies, with this config block as its root of trust. */
async function findOrdererAhead(
  bytes: Uint8Array,
  addresses: readonly string[],
  fetchBlock: FetchBlock,
): Promise<string | undefined> {
  const signal = AbortSignal.timeout(objectionMs);
  setMaxListeners(0, signal);
  const requireAhead = async (address: string): Promise<string> => {
    const last = lastConfigOf(await fetchBlock(address, 'newest', signal)) ?? 0;
    if (last <= parseBlock(bytes)!.header.number) throw new Error('it has no later config');
    const config = channelConfig(nodeCrypto, bytes);
    const root = { ...config, bytes, isRestart: false, history: '', previous: undefined };
    const blocks: ConfigSource['blocks'] = async (from) => [
      await fetchBlock(address, from, signal),
    ];
    await new ConfigTree(nodeCrypto, root).read({ blocks }, last, signal);
    return address;
  };
  return Promise.any(addresses.map(requireAhead)).catch(() => undefined);
}

/**
 * The newest config block of the source, as soon as it is the newest of enough witnesses. Any of them may
 * lag or hang, so each is asked again at its own pace.
 */
async function fetchWitnessedBlock(
  { address: source, witnesses: { addresses, needed } = { addresses: [], needed: 0 } }: Source,
  timeoutMs: number,
  fetchNewest: FetchNewest,
): Promise<Uint8Array> {
  let block = await fetchNewest(source);
  if (needed === 0) return block;
  const answers = new Map<string, Uint8Array | Error>();
  const findProblems = () =>
    addresses.flatMap((address) => findProblem(address, answers.get(address), block) ?? []);
  const isConfirmed = () => addresses.length - findProblems().length >= needed;
  const end = new AbortController();
  const { signal } = end;
  setMaxListeners(0, signal);
  const pause = () => sleep(pollIntervalMs, undefined, { signal }).catch(() => {});
  const poll = async (address: string): Promise<void> => {
    for (; !signal.aborted; await pause()) {
      const answer = await fetchNewest(address, signal).catch((error: Error) => error);
      if (signal.aborted) return;
      if (address !== source) answers.set(address, answer);
      else if (answer instanceof Uint8Array) block = answer;
      if (isConfirmed()) end.abort();
    }
  };
  const timer = setTimeout(() => end.abort(), timeoutMs);
  await Promise.all([...addresses.map(poll), pause().then(() => poll(source))]);
  clearTimeout(timer);
  if (isConfirmed()) return block;
  const problem = `The config of the orderer at ${source} is not confirmed: ${needed} of the others must have the same. Start those that are down, and stop or replace one that keeps differing from the rest.`;
  throw new Failure('unverified', [problem, ...findProblems()].join('\n  '));
}

function findProblem(
  address: string,
  answer: Uint8Array | Error | undefined,
  block: Uint8Array,
): string | undefined {
  if (answer === undefined) return `The orderer at ${address} does not answer.`;
  if (!(answer instanceof Uint8Array)) return answer.message;
  return isSameBlock(answer, block) ? undefined : `The orderer at ${address} has another config.`;
}
