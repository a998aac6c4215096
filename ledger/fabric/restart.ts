/**
 * Restarts of consenters that may have lost their votes, in a channel under Fabric's rules. The
 * config cannot record them: peers compute each config themselves. So a consenter orders a config
 * update that changes nothing. The update names the restart in an extra policy of the write set, which
 * no group of the config lists. Peers leave such a policy out, and require no administrator's
 * signature for it. The cost is a config block for each restart, at most one in ten seconds.
 *
 * Only the consenter itself can order its restart: it wraps the update with its identity. If the channel lists
 * its TLS certificate only, it signs the update with that key. The transaction ID of the update, which
 * peers do not read, names the chain and the epoch.
 */

import { fromHex, toHex } from '../../base/text.ts';
import type { PublicKey, Signer } from '../crypto-interface.ts';
import { encodeEnvelope, encodePayload, headerTypes, parseHeaders } from '../envelope.ts';
import { empty, equalBytes, toUtf8 } from '../protobuf.ts';
import { encodeMessage } from '../protobuf-messages.ts';
import type { FabricConfig } from './config.ts';
import { encodeOrdererUpdate } from './config-tree.ts';
import { openConfigUpdate, openEnvelope, parseConfigUpdate } from './envelopes.ts';

type NamedRestart = {
  /** The consenter. */
  readonly id: number;
  /** 24 random bytes, chosen by the consenter for this restart. */
  readonly nonce: Uint8Array;
  /** Header hash of the config block in force, in hex. Empty in the restarts of earlier versions. */
  readonly epoch: string;
};

type ReadRestart = NamedRestart & {
  /** Of the update's envelope. */
  readonly payload: Uint8Array;
  readonly signature: Uint8Array;
};

const policyPattern = /^VerbatimRestart\.([1-9]\d{0,9})\.([0-9a-f]{48})$/;

/**
 * The config update that names this restart: common.Envelope of type CONFIG_UPDATE. `tlsSigner`: the
 * key of the TLS certificate, if the channel lists nothing else of this consenter.
 */
export function restartUpdate(
  config: Pick<FabricConfig, 'channel' | 'channelGroup' | 'sequence'>,
  { id, nonce, epoch }: NamedRestart,
  tlsSigner?: Signer,
): Uint8Array {
  const { channel, sequence } = config;
  const policy = { version: 0, policy: undefined, modPolicy: 'Admins' };
  const policies = new Map([[`VerbatimRestart.${id}.${toHex(nonce)}`, policy]]);
  const update = encodeOrdererUpdate(config, { policies });
  const payload = encodePayload({
    type: headerTypes.configUpdate,
    channel,
    txId: epoch,
    timestampMs: 0,
    creator: empty,
    nonce: tlsSigner ? sequenceNonce(sequence + 1) : empty,
    data: encodeMessage('ConfigUpdateEnvelope', { configUpdate: update }),
  });
  return encodeEnvelope(payload, tlsSigner?.sign(payload) ?? empty);
}

/** Binds a signature to one config, so that it is invalid for any other restart. */
const sequenceNonce = (sequence: number): Uint8Array => toUtf8(`${sequence}`);

/** True if the consenter with this TLS key signed the restart for the config with this number. */
export function isSignedRestart(
  { payload, signature }: ReadRestart,
  key: PublicKey | undefined,
  sequence: number,
): boolean {
  const nonce = parseHeaders(payload)?.nonce ?? empty;
  return equalBytes(nonce, sequenceNonce(sequence)) && key?.verify(payload, signature) === true;
}

/**
 * The restart that a config update names, if any. Throws if it is malformed. The caller checks that
 * it comes from the consenter.
 */
export function readRestart(updateEnvelope: Uint8Array): ReadRestart | undefined {
  const { payload, signature } = openEnvelope(updateEnvelope, headerTypes.configUpdate);
  const { writeSet } = parseConfigUpdate(openConfigUpdate(updateEnvelope).update);
  const names = [...(writeSet?.groups.get('Orderer')?.policies.keys() ?? [])];
  const [, id, digits = ''] = names.map((name) => policyPattern.exec(name)).find(Boolean) ?? [];
  const nonce = fromHex(digits);
  return id === undefined || nonce === undefined
    ? undefined
    : { id: Number(id), nonce, epoch: parseHeaders(payload)?.txId ?? '', payload, signature };
}
