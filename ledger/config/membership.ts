/** Encodes and reads the consenters of a channel config (common.Orderers). */

import type { CounterEntry } from '../counters.ts';
import type { Crypto, PublicKey } from '../crypto-interface.ts';
import { concat, fromUtf8, getBytes, getRepeatedBytes } from '../protobuf.ts';
import { layouts } from '../protobuf-layouts.ts';
import { encodeMessage, type MessageName, readMessage } from '../protobuf-messages.ts';
import { publicKeyId } from '../public-key.ts';
import { type Addresses, addressesError } from './addresses.ts';

export type Consenter = {
  /**
   * Identifies the consenter in block signatures; at least 1. Its replica ID is its index in the
   * list.
   */
  readonly id: number;
  /**
   * Address of its client API. Orderers that are not connected to any other download the chain
   * there.
   */
  readonly host: string;
  readonly port: number;
  readonly mspId: string;
  /** PEM of type PUBLIC KEY or CERTIFICATE. */
  readonly identity: string;
  /** Verifies nothing if the consenter cannot vote (`canVote`). */
  readonly key: PublicKey;
  /**
   * msp.SerializedIdentity, in channels with peers of Fabric 2.5: block signatures name it instead of
   * the id.
   */
  readonly creator?: Uint8Array | undefined;
  /** The newest restart that it requested. */
  readonly lastRestart?: Restart | undefined;
  /** Its trusted counter, with the instance in force. Only in the fault model `hybrid`. */
  readonly counter?: CounterEntry | undefined;
  /** Where the others reach it, unless their own settings say otherwise. Only with `hardened`. */
  readonly addresses?: Addresses | undefined;
  /** PEM of the key with which the gateway and the commands of its member write. Only in a consortium. */
  readonly clientKey?: string | undefined;
};

/** A consenter as the config lists it. */
export type ConsenterEntry = Omit<Consenter, 'key'>;

/**
 * Readmits a consenter that may have lost its votes. Its messages from before the restart are void.
 */
export type Restart = {
  /** Random, chosen by the consenter for this restart. */
  readonly nonce: Uint8Array;
  /** Agreed time of the block that contains the restart. */
  readonly timeMs: number;
};

export function encodeConsenters(consenters: readonly ConsenterEntry[]): Uint8Array {
  // Only these fields: orderers refuse a config of Verbatim's rules with TLS certificates.
  const consenterMapping = consenters.map((entry) => {
    const { id, host, port, mspId, identity, clientKey = '' } = entry;
    return concat([
      encodeMessage('Consenter', { id, host, port, mspId, identity }),
      encodeMessage('ConsenterAdditions', { ...entry, clientKey }),
    ]);
  });
  return encodeMessage('Orderers', { consenterMapping });
}

/** Unlike `readMessage`, it takes an empty field for an absent one, and the last of repeated ones. */
function readAddition<Name extends MessageName>(
  consenter: Uint8Array,
  { number, content }: { number: number; content: Name | undefined },
) {
  const bytes = getBytes(consenter, number);
  return bytes.length > 0 ? readMessage(content!, bytes) : undefined;
}

function readConsenter(consenter: Uint8Array, blockTimeMs: number): ConsenterEntry {
  const { id, host, port, mspId, identity } = readMessage('Consenter', consenter);
  const fields = layouts.ConsenterAdditions;
  const restart = readAddition(consenter, fields.lastRestart);
  const counter = readAddition(consenter, fields.counter);
  const addresses = readAddition(consenter, fields.addresses);
  const error = addresses && addressesError(addresses);
  if (error !== undefined) throw new Error(`consenter ${id}: ${error}`);
  const clientKey = addresses && fromUtf8(getBytes(consenter, fields.clientKey.number));
  return {
    id,
    host,
    port,
    mspId,
    identity,
    ...(restart && { lastRestart: { ...restart, timeMs: restart.timeMs || blockTimeMs } }),
    ...(counter && { counter }),
    ...(addresses && { addresses }),
    ...(clientKey && { clientKey }),
  };
}

/** With more, the rings and vote boards of a channel would exceed its budget of registered memory. */
export const consentersMax = 64;

/** Reads and validates the consenters. Throws an Error if the list cannot be used. */
export function readConsenters(
  crypto: Crypto,
  orderers: Uint8Array,
  blockTimeMs: number,
): Consenter[] {
  const items = getRepeatedBytes(orderers, layouts.Orderers.consenterMapping.number);
  const entries = items.map((consenter) => readConsenter(consenter, blockTimeMs));
  return checkConsenters(crypto, entries);
}

const noKey: PublicKey = { algorithm: 'p256', verify: () => false };

/** False if its TLS certificate identifies it, and has a key with which orderers cannot vote. */
export const canVote = ({ key }: Consenter): boolean => key !== noKey;

/**
 * Reads the keys of a list that may have TLS certificates with other keys than P-256 and Ed25519. Such a
 * consenter counts as down, so that the others can order the update that replaces its certificate.
 * So does one that repeats a key. Empty if the list is too long.
 */
export function readUsableConsenters(
  crypto: Crypto,
  entries: readonly ConsenterEntry[],
): Consenter[] {
  if (entries.length > consentersMax) return [];
  const keyIds = entries.map(({ identity }) => publicKeyId(identity));
  return entries.map((entry, position) => {
    const isFirst = keyIds.indexOf(keyIds[position]) === position;
    return { ...entry, key: (isFirst && crypto.publicKey(entry.identity)) || noKey };
  });
}

/** Reads the keys of the consenters. Throws an Error if the list cannot be used. */
export function checkConsenters(crypto: Crypto, entries: readonly ConsenterEntry[]): Consenter[] {
  const consenters = entries.map((entry) => {
    const key = crypto.publicKey(entry.identity);
    if (key === undefined)
      throw new Error(`consenter ${entry.id} has no valid Ed25519 or P-256 key`);
    return { ...entry, key };
  });
  const ids = new Set(consenters.map(({ id }) => id));
  const keys = new Set(consenters.map(({ identity }) => publicKeyId(identity)));
  if (consenters.length === 0) throw new Error('the channel has no consenters');
  if (consenters.length > consentersMax)
    throw new Error(`a channel has at most ${consentersMax} consenters`);
  if (ids.has(0) || ids.size < consenters.length || keys.size < consenters.length) {
    throw new Error('each consenter needs a unique ID above 0 and a unique key');
  }
  return consenters;
}
