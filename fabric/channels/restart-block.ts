/**
 * Lets a consenter sign a restart block under Fabric's rules (`ledger/fabric/updates/restart-block.ts`). By signing,
 * the orderer learns of the block before its ledger has it, and so may vote in the new epoch.
 */

import { type Block, encodeBlock, parseBlock } from '../../ledger/block.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { countersOf } from '../../ledger/fabric/counters-in-force.ts';
import {
  creationTimeOf,
  isSameRestart,
  restartBlockError,
  signRestartBlock,
  unsignedRestartBlock,
} from '../../ledger/fabric/updates/restart-block.ts';
import { clockAheadMsMax } from '../../ledger/types.ts';
import { signRestartRequest } from '../../orderer/reconfiguration/amnesia-recovery.ts';
import type { EpochManager } from '../../orderer/reconfiguration/epoch-manager.ts';
import { notARestart } from '../../orderer/reconfiguration/restart-blocks.ts';
import { cannotSign, withSignatures } from '../../orderer/signing/orderer-signer.ts';

const nonceBytes = 24;

/**
 * Signs `proposed`, and returns the signed block or the reason for a refusal. The caller has authenticated the
 * operator. If `proposed` is empty, the orderer takes the block that it has signed before, or creates one that lists
 * `counters`. If `signs` is false, it returns the block as a draft, and can still sign another one.
 */
export async function signRestart(
  epochs: EpochManager,
  proposed: Uint8Array,
  counters?: readonly CounterEntry[],
  signs = true,
): Promise<Uint8Array | string> {
  const { crypto, store, clock, random } = epochs.channel.services;
  const { height } = store;
  const found = await store.block(height - 1);
  if (found.kind !== 'block') return `block ${height - 1} is damaged`;
  if (store.height !== height) return 'this orderer is still copying blocks';
  const { restart, counter } = epochs;
  const { config, epoch, signer } = epochs.channel;
  const own = config.consenters[epochs.self];
  if (own === undefined) return 'this orderer is not a consenter';
  const obstacle = restart.findObstacle();
  if (obstacle !== undefined) return obstacle;
  const end = { newestBlock: parseBlock(found.bytes)!, configBlock: epoch.configBlock };
  const earlier = restart.announced?.header.number === height ? restart.announced : undefined;
  if (proposed.length === 0 && earlier === undefined) {
    const request = {
      id: own.id,
      nonce: random(nonceBytes),
      counters: counters ?? countersOf(config),
    };
    // An envelope stores whole seconds. The block gets the same time, because the command refuses a later one.
    const options = { timestampMs: 1000 * Math.floor(clock() / 1000), nonce: random(nonceBytes) };
    const envelope = await signRestartRequest(
      epochs.channel,
      epochs.channel.services,
      request,
      options,
    );
    if (envelope === undefined) return cannotSign;
    const created = unsignedRestartBlock(crypto, end, envelope, options.timestampMs);
    // All is checked again, because another request may have been signed meanwhile.
    return signRestart(epochs, encodeBlock(created), counters, signs);
  }
  const block = proposed.length > 0 ? parseBlock(proposed) : earlier;
  if (block === undefined) return notARestart;
  // If orderers signed two restart blocks with one number, both could get a quorum, and the chain would fork.
  if (earlier !== undefined && !isSameRestart(earlier, block))
    return `this orderer has signed another restart block ${height}. If that one will never be used, stop the orderer and start it again`;
  const error =
    restartBlockError(crypto, end, block, clock()) ??
    counter.findMismatch(channelConfig(crypto, encodeBlock(block)));
  if (error !== undefined) return error;
  if (config.settings.hardened && !isCreatedBetween(block, restart.startedAtMs, clock()))
    return 'the block was not created since this orderer has started, so it may have been used before. Begin with a new one';
  if (!signs) return encodeBlock(block);
  await restart.abstain(block);
  const signed = await withSignatures((toSigner) =>
    signRestartBlock(block, { ...own, signer: toSigner(signer) }, epoch.id),
  );
  return signed ?? cannotSign;
}

/**
 * If one backup is restored twice, the first restart block fits the chain again. Only its age shows that the
 * orderers may have voted in its epoch already.
 */
function isCreatedBetween(block: Block, fromMs: number, toMs: number): boolean {
  const timestampMs = creationTimeOf(block);
  return timestampMs >= fromMs - clockAheadMsMax && timestampMs <= toMs + clockAheadMsMax;
}
