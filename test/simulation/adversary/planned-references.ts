/** Makes the references of a step of an `OrderPlan`, and sends the new batches among them. */
import { hash } from 'node:crypto';
import { encodeEnvelope, encodePayload, serializedIdentity } from '../../../ledger/envelope.ts';
import type { Channel } from '../../../orderer/channel/channel.ts';
import { fitsInBlock } from '../../../orderer/consensus/shared/batch-pool.ts';
import type { SharedState } from '../../../orderer/consensus/shared/state.ts';
import type { Reference } from '../../../orderer/consensus/types.ts';
import { toHex } from '../../../orderer/encoding/bytes.ts';
import type { AttackSetup, WireMessage } from '../byzantine/interceptor.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';
import type { OrderPlan, Source } from './order-plan.ts';
import { batchCodec } from './stage-frames.ts';

/** Above those of its channel, whose batches therefore keep their numbers. */
const incarnation = 1000;
/** How many of the newest references and envelopes of the chain the liar remembers. */
const memoryMax = 64;

export class PlannedReferences {
  readonly #plan: OrderPlan;
  readonly #setup: AttackSetup;
  readonly #cluster: SimulatedCluster;
  readonly #send: (message: WireMessage) => void;
  readonly #proposed: Reference[] = [];
  readonly #ownEnvelopes: Uint8Array[] = [];
  /** By hash: the envelopes of others, numbered as the liar has seen them. */
  readonly #ranks = new Map<string, number>();
  #number = 0;

  constructor(
    plan: OrderPlan,
    setup: AttackSetup,
    cluster: SimulatedCluster,
    send: (message: WireMessage) => void,
  ) {
    this.#plan = plan;
    this.#setup = setup;
    this.#cluster = cluster;
    this.#send = send;
  }

  /** The batches of the liar that have not taken effect. It has to stay within a window of numbers. */
  countUnordered({ state }: Channel): number {
    return this.#number - state.highestNumberOf({ origin: this.#setup.self, incarnation });
  }

  onProposed(references: readonly Reference[]): void {
    this.#proposed.push(...references);
    this.#proposed.splice(0, this.#proposed.length - memoryMax);
  }

  /** As many of the references of this source as fit into one block. */
  make(source: Source, channel: Channel): Reference[] {
    const { config } = channel.protocolState as SharedState;
    const references: Reference[] = [];
    let [envelopes, bytes] = [0, 0];
    for (const reference of this.#referencesOf(source, channel)) {
      envelopes += reference.count;
      bytes += reference.bytes;
      if (!fitsInBlock(config, references.length + 1, envelopes, bytes)) break;
      references.push(reference);
    }
    return references;
  }

  #referencesOf(source: Source, channel: Channel): Reference[] {
    const { random, settings } = this.#setup;
    const waiting = waitingAt(channel);
    const obsolete = this.#proposed.filter((each) => !channel.state.canTakeEffect(each));
    switch (source) {
      case 'nothing':
        return [];
      case 'own batch':
        return [this.#push([this.#createEnvelope()], channel)];
      case 'own block': {
        const { batchEnvelopesMax, blockEnvelopesMax, referencesMax } = settings;
        // The default block would cost a run minutes.
        const length = Math.min(batchEnvelopesMax, 20);
        const batches = Math.min(Math.floor(blockEnvelopesMax / length), referencesMax, 2);
        const createEnvelopes = () => Array.from({ length }, () => this.#createEnvelope());
        return Array.from({ length: batches }, () => this.#push(createEnvelopes(), channel));
      }
      case 'copy': {
        const copies = this.#findNewestEnvelopes(waiting, channel).slice(
          0,
          settings.batchEnvelopesMax,
        );
        return copies.length > 0 ? [this.#push(copies, channel)] : [];
      }
      case 'repetition':
        return [this.#push([random.pick(this.#ownEnvelopes) ?? this.#createEnvelope()], channel)];
      case 'waiting':
        return waiting;
      case 'waiting, reversed':
        return waiting.reverse();
      case 'waiting, first':
        return waiting.filter(
          (each) => each === waiting.find(({ origin }) => origin === each.origin),
        );
      case 'obsolete':
        return obsolete.slice(-1);
      case 'invented':
        return obsolete.length === 0 ? [] : [this.#invent(random.pick(obsolete), waiting)];
    }
  }

  /** Of each other origin, the waiting envelope that the liar has seen last. */
  #findNewestEnvelopes(waiting: readonly Reference[], channel: Channel): Uint8Array[] {
    const newest = new Map<number, { readonly rank: number; readonly envelope: Uint8Array }>();
    for (const { origin, digest } of waiting) {
      const batch = origin === this.#setup.self ? undefined : channel.getBatch(digest);
      for (const envelope of (batch && batchCodec.decode(batch.bytes, this.#setup)?.envelopes) ??
        []) {
        const key = hash('sha256', envelope);
        const rank = this.#ranks.get(key) ?? this.#ranks.size;
        this.#ranks.set(key, rank);
        if (rank > (newest.get(origin)?.rank ?? -1)) newest.set(origin, { rank, envelope });
      }
    }
    return [...newest.values()].map(({ envelope }) => envelope);
  }

  #invent(obsolete: Reference, waiting: readonly Reference[]): Reference {
    const { random, settings } = this.#setup;
    const other = random.pick(waiting) ?? obsolete;
    const digest = toHex(random.bytes(32));
    const variants = [
      {
        ...other,
        origin: obsolete.origin,
        incarnation: obsolete.incarnation,
        number: obsolete.number,
      },
      { ...obsolete, digest, count: settings.blockEnvelopesMax },
      { ...obsolete, digest, bytes: 2 ** 32 - 1 },
    ];
    // No replica can ever have this one, so it ends the view.
    return random.chance(0.002) ? { ...other, digest } : random.pick(variants);
  }

  /** A writer of the channel helps the liar. */
  #createEnvelope(): Uint8Array {
    const { client, config, checker } = this.#cluster;
    const creator = serializedIdentity('ClientMSP', client.publicKeyPem);
    const nonce = this.#setup.random.bytes(24);
    const headers = { type: 0, channel: config.channel, timestampMs: 0 };
    const payload = encodePayload({ ...headers, creator, nonce, data: new Uint8Array(0) });
    const envelope = encodeEnvelope(payload, client.sign(payload));
    checker.onEnvelopeSubmitted(envelope, hash('sha256', Buffer.concat([nonce, creator]), 'hex'));
    if (this.#ownEnvelopes.push(envelope) > memoryMax) this.#ownEnvelopes.shift();
    return envelope;
  }

  #push(envelopes: readonly Uint8Array[], { state, config }: Channel): Reference {
    const setup = this.#setup;
    const id = { origin: setup.self, incarnation, number: ++this.#number };
    const searchedHeight = this.#plan.hasSearchedNothing
      ? 0
      : state.chain.height + config.settings.window;
    const fields = {
      reference: { ...id, digest: '', count: 0, bytes: 0 },
      configSequence: config.settings.strictBlocks ? searchedHeight : config.sequence,
      envelopes,
      signature: new Uint8Array(0),
    };
    const batch = batchCodec.seal(batchCodec.sign(fields, setup, setup.signer), setup);
    this.#send({ lane: 'payload', bytes: batch.bytes, split: batch.split });
    return batch.reference;
  }
}

/** The batches that are ready at the liar's own replica and in none of its proposals, in rotation over the origins. */
function waitingAt({ protocolState }: Channel): Reference[] {
  const { pool, assembled } = protocolState as SharedState;
  return pool.waitingByOrigin
    .flatMap((batches) =>
      batches
        .filter(({ sequence, content }) => sequence <= assembled && content === 'batches')
        .map(({ reference }, round) => ({ reference, round })),
    )
    .sort((a, b) => a.round - b.round)
    .map(({ reference }) => reference);
}
