/**
 * Turns each message on the wire into plain fields, and fields into a message with valid digests and
 * signatures. The protocol's messages come from the protocol's own codec, so a new one needs nothing here.
 * The frames of the stages have no common codec, and `stageFrames` has one for each.
 */
import type { CounterCall } from '../../../counter/interface.ts';
import { signedBytes } from '../../../ledger/certificate.ts';
import type { Signer } from '../../../ledger/crypto-interface.ts';
import type { Authenticator, Tagged, Vote } from '../../../orderer/consensus/interface.ts';
import type { Attestation } from '../../../orderer/consensus/types.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import { signMessage } from '../../support/signing.ts';
import type { AttackSetup, WireMessage } from '../byzantine/interceptor.ts';
import type { SimulatedProtocol } from '../simulated-protocol.ts';
import { counterCalls } from './counter-calls.ts';
import type { Fields } from './fields.ts';
import { type BatchFields, batchCodec, stageFrames } from './stage-frames.ts';

export type Message = { readonly kind: string; readonly fields: Fields };

/** No message with empty lists is longer. */
const blankBytesMax = 256;

/** The kinds of messages that orderers with this protocol exchange. */
export function wireKindsOf({ frameKinds, otherKinds }: SimulatedProtocol): string[] {
  return ['push', 'attest', ...otherKinds, ...Object.keys({ ...stageFrames, ...frameKinds })];
}

/** Undefined if a number does not fit into its field, or a list has an item of another shape. */
export function unlessUnencodable<T>(encode: () => T): T | undefined {
  try {
    return encode();
  } catch (error) {
    if (error instanceof RangeError || error instanceof TypeError) return undefined;
    throw error;
  }
}

/** The codec of one Byzantine orderer in one epoch. */
export class WireCodec {
  /** Its position among the consenters. */
  readonly self: PeerId;
  readonly setup: AttackSetup;
  readonly #protocol: SimulatedProtocol;
  readonly #frameKinds: ReadonlyMap<string, number>;
  readonly #frameNames: ReadonlyMap<number, string>;
  readonly #blanks = new Map<string, Fields | undefined>();
  readonly #authenticator: Authenticator<Tagged>;
  readonly #signerAt: (position: PeerId) => Signer | undefined;

  /** `signerAt` returns the keys that the coalition has. */
  constructor(
    setup: AttackSetup,
    protocol: SimulatedProtocol,
    signerAt: (position: PeerId) => Signer | undefined,
  ) {
    const { epoch, context } = setup;
    const stageKinds = Object.entries(stageFrames).map(([name, { kind }]) => [name, kind] as const);
    this.self = epoch.config.consenters.findIndex(({ id }) => id === setup.self + 1);
    this.setup = setup;
    this.#protocol = protocol;
    this.#signerAt = signerAt;
    this.#frameKinds = new Map([...stageKinds, ...Object.entries(protocol.frameKinds)]);
    this.#frameNames = new Map([...this.#frameKinds].map(([name, kind]) => [kind, name]));
    this.#authenticator = epoch.protocol.createAuthenticator({
      context,
      quorum: epoch.config.faultModel.quorum,
      keys: [],
      epochStart: { sequence: 0, height: 0, tip: '', state: '', signatures: [] },
      equivocationDetector: { observe: () => {} },
    });
  }

  /** Undefined if the codec does not know the message. Cheaper than `decode`. */
  kindOf(wire: WireMessage): string | undefined {
    if (wire.lane === 'frame') return this.#frameNames.get(wire.kind);
    if (wire.lane === 'payload') return 'push';
    if (wire.lane === 'register' && !this.setup.epoch.board.isVote(wire.register)) return 'attest';
    return this.decode(wire)?.['kind'] as string | undefined;
  }

  /** Undefined if the message is malformed. */
  decode(wire: WireMessage): Fields | undefined {
    const { epoch, context } = this.setup;
    const { bytes } = wire;
    switch (wire.lane) {
      case 'payload':
        return batchCodec.decode(bytes, this.setup);
      case 'proposal':
        return epoch.protocol.messages.decodeProposal(context, bytes);
      case 'register':
        if (wire.register >= epoch.board.registerCount) return undefined;
        return epoch.board.isVote(wire.register)
          ? epoch.protocol.votes.decode(context.window, wire.register, bytes)
          : epoch.board.decodeAttestation(wire.register, bytes);
      case 'frame': {
        const stage = stageFrames[this.#frameNames.get(wire.kind) ?? ''];
        if (stage !== undefined) return stage.decode(bytes, this.setup);
        return epoch.protocol.messages.decodeFrame(context, wire.kind, bytes);
      }
    }
  }

  /** A message of this kind with empty fields: the shortest run of zeros that its decoder accepts. */
  blank(kind: string): Fields | undefined {
    if (!this.#blanks.has(kind))
      this.#blanks.set(kind, counterCalls[kind] ?? this.#findBlank(kind));
    return this.#blanks.get(kind);
  }

  #findBlank(kind: string): Fields | undefined {
    const frameKind = this.#frameKinds.get(kind);
    if (frameKind === undefined) return undefined;
    for (let length = 0; length <= blankBytesMax; length++) {
      const fields = this.decode({ lane: 'frame', kind: frameKind, bytes: new Uint8Array(length) });
      if (fields !== undefined) return fields;
    }
    return undefined;
  }

  /**
   * Undefined if the fields have no encoding, or one that the receiver would find malformed. `signsAgain`:
   * false to send the signatures that the fields have.
   */
  encode({ kind, fields }: Message, signsAgain: boolean): WireMessage | undefined {
    const wire = unlessUnencodable(() =>
      this.#encode(kind, signsAgain ? this.#sign(kind, fields) : fields),
    );
    return wire && this.decode(wire) && wire;
  }

  /** If a proposal is replaced, the votes of the coalition for its receiver follow the forged one. */
  voteFor(forged: WireMessage, original: WireMessage, to: PeerId): void {
    const { setup } = this;
    const { proposal } = setup.forger.decodeProposal(setup, forged) ?? {};
    if (proposal !== undefined && setup.forger.decodeProposal(setup, original) !== undefined)
      setup.forger.replaceProposal(setup, to, original, proposal);
  }

  #sign(kind: string, fields: Fields): Fields {
    if ('proof' in fields)
      return signMessage(this.#authenticator, this.setup.signer, fields as Tagged);
    if (kind === 'push' || kind === 'payloadResponse') {
      const batch = fields as BatchFields;
      // The transport shows who has pushed a batch, so that of another origin is sent as an own one.
      const isOwn = kind === 'push' || this.#signerAt(batch.reference.origin) !== undefined;
      const origin = kind === 'push' ? this.self : batch.reference.origin;
      const own = { ...batch, reference: { ...batch.reference, origin } };
      return isOwn ? batchCodec.sign(own, this.setup, this.#signerAt(origin)!) : batch;
    }
    const { metadataValue, identifierHeader, headerDer, signed } = fields as Record<
      string,
      Uint8Array
    >;
    const bytes = headerDer ? signedBytes(metadataValue!, identifierHeader!, headerDer) : signed;
    return bytes === undefined ? fields : { ...fields, signature: this.setup.signer.sign(bytes) };
  }

  #encode(kind: string, fields: Fields): WireMessage | undefined {
    const { epoch, context, callCounter } = this.setup;
    const { board, protocol } = epoch;
    const stage = stageFrames[kind];
    if (stage !== undefined)
      return { lane: 'frame', kind: stage.kind, bytes: stage.encode(fields, this.setup) };
    if (kind === 'push') {
      const { bytes, split } = batchCodec.seal(fields as BatchFields, this.setup);
      return { lane: 'payload', bytes, split };
    }
    if (kind === 'attest') {
      const register = board.attestationIndex(fields as Attestation);
      return { lane: 'register', register, bytes: board.encodeAttestation(fields as Attestation) };
    }
    if (kind in counterCalls) {
      const answer = callCounter(fields as CounterCall);
      return answer?.kind === 'report' ? this.#encode('report', answer) : undefined;
    }
    if (!this.#frameKinds.has(kind) && !this.#protocol.otherKinds.includes(kind)) return undefined;
    const message = fields as Vote<Tagged>;
    const lane = protocol.messages.laneOf(message);
    if (lane === 'frame') return { lane, ...protocol.messages.encodeFrame(message) };
    if (lane === 'proposal') return { lane, bytes: protocol.messages.encodeProposal(message) };
    const register = protocol.votes.indexOf(context.window, message);
    return { lane: 'register', register, bytes: protocol.votes.encode(message) };
  }
}
