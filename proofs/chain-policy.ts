/**
 * Derives the identity of a channel's log, and its policy, from the configs of the chain. Each consenter is a
 * witness, and a quorum of them cosigns a checkpoint. Every quorum includes a correct orderer, which cosigns only
 * what it has computed itself from certified blocks.
 *
 * Other tools expect a log to have one key for ever, so all orderers also sign with a shared key. A faulty orderer
 * has that key in any case, so nothing rests on it, and it needs no distribution: it is a hash of the payload that
 * begins the log. Nobody can guess that payload from checkpoints, tiles and policies. So those who have only these,
 * such as the readers of a public witness, cannot send that witness a false checkpoint.
 */

import { oncePerObject } from '../base/per-object.ts';
import { toHex } from '../base/text.ts';
import type { ChannelConfig } from '../ledger/config/config.ts';
import type { Consenter } from '../ledger/config/membership.ts';
import { publicKeyOfSeed, signWithSeed } from '../ledger/ed25519-seed.ts';
import { describeTolerance } from '../ledger/fault-model.ts';
import { equalBytes, toUtf8 } from '../ledger/protobuf.ts';
import { parsePublicKey } from '../ledger/public-key.ts';
import type { BlockNumber } from '../ledger/types.ts';
import type { AuditedConfig } from '../ledger/verify/audit.ts';
import { describeRestarts } from '../ledger/verify/restarts.ts';
import type { Sha256 } from './merkle.ts';
import {
  formatKey,
  formatNote,
  type KeyRole,
  type NoteKey,
  noteKey,
  parseNote,
} from './signed-note.ts';

/** The log begins with the config block that has switched the setting `proofs` on, and is named after its hash. */
export type LogIdentity = {
  readonly origin: string;
  readonly block: BlockNumber;
  readonly blockHash: Uint8Array;
  /** Of the shared key. */
  readonly seed: Uint8Array;
};

/**
 * A checkpoint is signed as it is, and begins with its origin. Nothing else that an orderer signs begins with
 * this prefix, or with that of a cosignature. So neither signature is valid for another purpose.
 */
export const originPrefix = 'verbatim/log/';

/** The name of a consenter as a witness is this prefix and its id. */
export const ordererNamePrefix = 'verbatim/orderer/';

export const proofsOffCause = 'the channel setting proofs is off';

/** The log under the last of these configs, which are all of the chain up to it. Undefined if there is none. */
export function identifyLog(configs: readonly ChannelConfig[]): LogIdentity | undefined {
  const first = configs[configs.findLastIndex(({ settings }) => !settings.proofs) + 1];
  if (first === undefined) return undefined;
  const origin = `${originPrefix}${first.channel}/${toHex(first.hash)}`;
  return { origin, block: first.block, blockHash: first.hash, seed: first.logSeed! };
}

/** By seed. A derivation takes milliseconds, and a client formats the policy for each proof. */
const sharedPublicKeyOf = oncePerObject(publicKeyOfSeed);

export function sharedKey(sha256: Sha256, { origin, seed }: LogIdentity): NoteKey {
  return noteKey(sha256, origin, 'log', sharedPublicKeyOf(seed));
}

/** Adds the signature of the shared key to a checkpoint of this log that lacks it. Verifies nothing. */
export function addSharedSignature(sha256: Sha256, log: LogIdentity, checkpoint: string): string {
  const { text, signatures } = parseNote('the checkpoint', checkpoint);
  const key = sharedKey(sha256, log);
  const isSigned = signatures.some(({ name, id }) => name === key.name && equalBytes(id, key.id));
  if (isSigned || !text.startsWith(`${log.origin}\n`)) return checkpoint;
  const bytes = signWithSeed(log.seed, toUtf8(text));
  return formatNote({ text, signatures: [{ ...key, bytes }, ...signatures] });
}

export function consenterKey(
  sha256: Sha256,
  origin: string,
  { id, identity }: Consenter,
  role: KeyRole,
): NoteKey {
  const name = role === 'log' ? origin : `${ordererNamePrefix}${id}`;
  return noteKey(sha256, name, role, parsePublicKey(identity)!.bytes);
}

/** The text of the policy under the last of these configs, as for `identifyLog`. */
export function formatPolicy(
  sha256: Sha256,
  configs: readonly AuditedConfig[],
): string | undefined {
  const [log, config] = [identifyLog(configs), configs.at(-1)];
  if (log === undefined || config === undefined) return undefined;
  const { channel, block, consenters, faultModel } = config;
  const keyOf = (consenter: Consenter): string =>
    formatKey(consenterKey(sha256, log.origin, consenter, 'witness'));
  const nameOf = ({ id }: Consenter): string => `orderer-${id}`;
  return [
    `# Channel ${channel} under the config of block ${block}, in the fault model ${faultModel.name}.`,
    `# ${describeTolerance(faultModel)}`,
    ...describeRestarts(config).map((line) => `# ${line}`),
    '# Only the quorum proves a checkpoint. Each reader of the configs can sign with the next key.',
    `log ${formatKey(sharedKey(sha256, log))}`,
    ...consenters.map((consenter) => `witness ${nameOf(consenter)} ${keyOf(consenter)}`),
    `group orderers ${faultModel.quorum} ${consenters.map(nameOf).join(' ')}`,
    'quorum orderers\n',
  ].join('\n');
}
