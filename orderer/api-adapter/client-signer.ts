/**
 * Signs data for clients without a key, and finds what consenters have signed by its nonce. The id of
 * a transaction follows from nonce and creator, so the indexes of the pool and the ledger suffice.
 */
import type { SignedForClient } from '../../api/port.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import {
  encodeEnvelope,
  encodePayload,
  type Headers,
  headerTypes,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { toHex } from '../encoding/bytes.ts';
import type { ApiDependencies } from './dependencies.ts';

/** Keys of consenters that are tried for a nonce: the present ones, then the newest earlier ones. */
const creatorsMax = 256;

export type SigningConsenter = Pick<Consenter, 'id' | 'mspId' | 'identity'>;

/** An envelope of type MESSAGE whose creator is this consenter. */
export function signAs(
  { mspId, identity }: SigningConsenter,
  signer: Signer,
  {
    channel,
    timestampMs,
    nonce,
    data,
  }: Pick<Headers, 'channel' | 'timestampMs' | 'nonce' | 'data'>,
): Uint8Array {
  const [type, creator] = [headerTypes.message, serializedIdentity(mspId, identity)];
  const payload = encodePayload({ type, channel, timestampMs, creator, nonce, data });
  return encodeEnvelope(payload, signer.sign(payload));
}

export class ClientSigner {
  readonly #dependencies: ApiDependencies;
  #cached: { readonly configBlock: number; readonly creators: readonly Uint8Array[] } | undefined;

  constructor(dependencies: ApiDependencies) {
    this.#dependencies = dependencies;
  }

  /** Undefined if this orderer does not sign for clients. */
  sign(data: Uint8Array, nonce: Uint8Array | undefined): Uint8Array | undefined {
    const { signForClients, epochs, random, clock } = this.#dependencies;
    if (!signForClients) return undefined;
    const { channel, consenters } = epochs.channel.config;
    const ownConsenter = consenters[epochs.self];
    if (ownConsenter === undefined) return undefined;
    const content = { channel, timestampMs: clock(), nonce: nonce ?? random(24), data };
    return signAs(ownConsenter, epochs.signer, content);
  }

  /** If several consenters have used the nonce, the first transaction in the chain counts. */
  async find(nonce: Uint8Array): Promise<SignedForClient | undefined> {
    const { crypto, epochs, store } = this.#dependencies;
    const ids = this.#creators().map((creator) => crypto.sha256(nonce, creator));
    const stored = await Promise.all(ids.map((id) => store.transaction(id)));
    // Read after the `await`: an envelope may have moved from the pool to the chain meanwhile.
    const { duplicates, pool } = epochs.channel;
    const ordered = ids.flatMap((id, position) => {
      const recent = duplicates.find(id);
      const place = stored[position] ?? (recent && { block: recent.high, index: recent.low });
      return place === undefined ? [] : [{ kind: 'ordered', id: toHex(id), place } as const];
    });
    ordered.sort(({ place: a }, { place: b }) => a.block - b.block || a.index - b.index);
    if (ordered.length > 0) return ordered[0];
    for (const id of ids) {
      const entry = pool.pendingEnvelopeIds.find(id);
      const pending = entry && pool.getById(entry.high);
      if (entry === undefined || pending === undefined) continue;
      const envelope = Uint8Array.from(pool.envelope(pending, entry.low));
      return { kind: 'pending', id: toHex(id), envelope };
    }
    return undefined;
  }

  #creators(): readonly Uint8Array[] {
    const { configs } = this.#dependencies.epochs;
    const configBlock = configs.newest.block;
    if (this.#cached?.configBlock === configBlock) return this.#cached.creators;
    const byName = new Map<string, Uint8Array>();
    for (const { consenters } of [...configs.upTo(configBlock)].reverse()) {
      for (const { mspId, identity } of consenters) {
        const name = `${mspId} ${identity}`;
        if (byName.has(name) || byName.size === creatorsMax) continue;
        byName.set(name, serializedIdentity(mspId, identity));
      }
    }
    this.#cached = { configBlock, creators: [...byName.values()] };
    return this.#cached.creators;
  }
}
