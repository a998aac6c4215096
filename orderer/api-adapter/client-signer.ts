/**
 * Signs data for clients without a key, and finds what consenters have signed by its nonce. The id of
 * a transaction follows from nonce and creator, so the indexes of the pool and the ledger suffice.
 */
import type { SignedForClient } from '../../api/port.ts';
import { oncePerObject } from '../../base/per-object.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { headerTypes, serializedIdentity, signedEnvelope } from '../../ledger/envelope.ts';
import { findPlace } from '../admission/chain-lookup.ts';
import { toHex } from '../encoding/bytes.ts';
import type { ConfigHistory } from '../epoch/config-history.ts';
import { randomNonce } from '../runtime/nonces.ts';
import type { ApiDependencies } from './dependencies.ts';

/** Keys of consenters that are tried for a nonce: the present ones, then the newest earlier ones. */
const creatorsMax = 256;

export type SigningConsenter = Pick<Consenter, 'id' | 'mspId' | 'identity'>;

const creatorOf = oncePerObject(({ mspId, identity }: SigningConsenter) =>
  serializedIdentity(mspId, identity),
);

/** An envelope of type MESSAGE whose creator is this consenter. */
export function signAs(
  consenter: SigningConsenter,
  signer: Signer,
  channel: string,
  data: Uint8Array,
  nonce = randomNonce(24),
): Uint8Array {
  const [type, creator] = [headerTypes.message, creatorOf(consenter)];
  return signedEnvelope(signer, { type, channel, timestampMs: Date.now(), creator, nonce, data });
}

/** The place of a transaction in a decided block. Ask the pool only afterwards: it may hold a copy that another orderer has ordered. */
export async function findOrdered({ epochs, store }: ApiDependencies, id: Uint8Array) {
  const findRecent = () => findPlace(epochs.channel.duplicates, id);
  // The envelope may move from the pool to a block during the `await`.
  return findRecent() ?? (await store.transaction(id)) ?? findRecent();
}

/** If several consenters have used the nonce, the first transaction in the chain counts. */
export async function findSigned(
  dependencies: ApiDependencies,
  nonce: Uint8Array,
): Promise<SignedForClient | undefined> {
  const { crypto, epochs } = dependencies;
  const ids = creatorsOf(epochs.configs).map((creator) => crypto.sha256(nonce, creator));
  const places = await Promise.all(ids.map((id) => findOrdered(dependencies, id)));
  const ordered = places.flatMap((place, at) =>
    place ? { kind: 'ordered' as const, id: toHex(ids[at]!), place } : [],
  );
  ordered.sort(({ place: a }, { place: b }) => a.block - b.block || a.index - b.index);
  if (ordered.length > 0) return { ...ordered[0]!, hasRivals: ordered.length > 1 };
  const { pool } = epochs.channel;
  for (const id of ids) {
    const entry = pool.pendingEnvelopeIds.find(id);
    const pending = entry && pool.getById(entry.high);
    if (entry === undefined || pending === undefined) continue;
    const envelope = Uint8Array.from(pool.envelope(pending, entry.low));
    return { kind: 'pending', id: toHex(id), envelope };
  }
  return undefined;
}

/** By the newest config of a chain. */
const knownCreators = new WeakMap<ChannelConfig, readonly Uint8Array[]>();

function creatorsOf(configs: ConfigHistory): readonly Uint8Array[] {
  const { newest } = configs;
  const known = knownCreators.get(newest);
  if (known !== undefined) return known;
  const byName = new Map<string, Uint8Array>();
  for (const { consenters } of configs.upTo(newest.block).toReversed()) {
    for (const { mspId, identity } of consenters) {
      const name = `${mspId} ${identity}`;
      if (byName.has(name) || byName.size === creatorsMax) continue;
      byName.set(name, serializedIdentity(mspId, identity));
    }
  }
  const creators = [...byName.values()];
  knownCreators.set(newest, creators);
  return creators;
}
