/** Verifies the configs of this orderer from what the user trusts: a genesis hash, or the text of a trust anchor. */

import type { ChainJson } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import { ConfigTree, configAt, type VerifiedConfig } from '../../client/light/configs.ts';
import { memberOf } from '../../ledger/config/consortium.ts';
import { portableCrypto as crypto } from '../../ledger/crypto/portable.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';
import { type Anchor, readAnchor } from '../../ledger/verify/anchor.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { listHistory, listMembers } from '../../ledger/verify/governance.ts';
import { Rejection, toRejected } from '../../ledger/verify/rejection.ts';
import { describeRestarts, type Restarted } from '../../ledger/verify/restarts.ts';
import { getJson } from '../api.ts';
import { isBlockNumber, isDigest } from '../format.ts';
import { PasteError } from '../steps.ts';
import { getBlockBytes, ownOrderer } from './block-details.ts';

export type Trust = {
  readonly text: string;
  /** False for the genesis hash that the orderer names. */
  readonly isPasted: boolean;
};

function readPastedAnchor(text: string): Anchor {
  try {
    return readAnchor(crypto, toUtf8(text));
  } catch (error) {
    const { reason, why } = toRejected(error);
    throw new PasteError(`the pasted text cannot be used: ${why} (${reason})`);
  }
}

/** Throws a `Rejection` if the orderer has another block 0. */
export async function readTrusted({ text, isPasted }: Trust, signal: AbortSignal): Promise<Anchor> {
  const pasted = isPasted && !isDigest(text) ? readPastedAnchor(text) : undefined;
  const bytes = await getBlockBytes(0, signal);
  const hash = toHex(readGenesis(crypto, bytes).hash);
  if (hash === (pasted ? toHex(pasted.genesis.hash) : text))
    return pasted ?? readAnchor(crypto, bytes);
  const source = isPasted ? 'that you pasted' : 'that the orderer names';
  throw new Rejection(
    'other-chain',
    `block 0 of this orderer has the hash ${hash}, and not the one ${source}`,
  );
}

/** The configs that were verified in this tab. */
let configs: ConfigTree | undefined;

export async function readConfig(root: VerifiedConfig, number: number, signal: AbortSignal) {
  if (number < root.block) return configAt(root, number + 1);
  if (configs?.root.history !== root.history) configs = new ConfigTree(crypto, root);
  return configs.read(ownOrderer, number, signal);
}

export async function readNewestConfig(trust: Trust, signal: AbortSignal) {
  const root = (await readTrusted(trust, signal)).config;
  const { lastConfigBlock } = await getJson<ChainJson>('v1/chain', signal);
  if (!isBlockNumber(lastConfigBlock))
    throw new Rejection('unproven', 'the orderer names no config block');
  if (Number(lastConfigBlock) < root.block)
    throw new Rejection('unproven', `this orderer lacks block ${root.block} of the trust anchor`);
  return readConfig(root, Number(lastConfigBlock), signal);
}

/** Only other orderers could confirm a chain restart. */
export const describeDoubt = (config: Restarted): string | undefined =>
  config.restarts &&
  `${describeRestarts(config).join(' ')} No other orderer was asked whether it took place.`;

const changesShown = 100;

export async function readGovernance(trust: Trust, signal: AbortSignal) {
  const config = await readNewestConfig(trust, signal);
  return {
    members: listMembers(config),
    quorum: config.faultModel.quorum,
    history: listHistory(crypto, config, changesShown).reverse(),
    isPasted: trust.isPasted,
    /** The member that had this orderer under the config of this block. */
    findMember: (orderer: number, block: number) =>
      memberOf(configAt(config, block + 1), orderer)?.name,
  };
}

export type Governance = Awaited<ReturnType<typeof readGovernance>>;
