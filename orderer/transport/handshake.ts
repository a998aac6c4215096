/**
 * Mutual authentication and key agreement of two orderers: a signed Diffie-Hellman exchange
 * (X25519) under the identity keys of the channel config. The orderer with the lower peer ID is the
 * initiator. Both sides contribute a fresh key, so no message of an earlier connection can be
 * replayed.
 *
 *     hello    initiator → responder   cluster · from · to · registers · initiator's X25519 key
 *     answer   responder → initiator   responder's X25519 key · signature over both messages
 *     proof    initiator → responder   signature over both messages
 *     region   both ways               tokens of the memory regions opened to the peer · version · MAC
 *
 * Peers of protocol 1 send no version, and accept no longer region. So each side first tells that it
 * knows versions, in the highest bit of its X25519 key, which X25519 ignores (RFC 7748, section 5)
 * and both signatures cover. The version is sent only if both have told that.
 *
 * A dial request is no part of it: it asks the orderer with the lower ID to connect now.
 */

import {
  createHash,
  createHmac,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
  timingSafeEqual,
} from 'node:crypto';
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import { macKeysBytes, streamKeyBytes } from '../../rdma-binding/interface.ts';
import { legacyVersion, type PeerVersion } from '../encoding/protocol-versions.ts';
import type { OrdererSigner } from '../signing/orderer-signer.ts';
import type { PeerId } from './transport.ts';

/** First byte of each message. */
export const messageTypes = { dialRequest: 0, hello: 1, answer: 2, proof: 3, region: 4 } as const;

export type Identity = {
  readonly self: PeerId;
  /** By PeerId, self included. */
  readonly keys: readonly PublicKey[];
  readonly signer: OrdererSigner;
  /** ID of the cluster, 32 bytes: the hash of its first header. */
  readonly cluster: Uint8Array;
  /** Registers in each vote board. Both sides must have the same number. */
  readonly registerCount: number;
  /** `legacyVersion` for a handshake of protocol 1. */
  readonly version: PeerVersion;
  /** An IP address that this orderer tells its peers, for a transport on `verbs` beside this one. */
  readonly nicAddress?: string | undefined;
};

const headerBytes = 1 + 32 + 2 + 2;
const helloBytes = headerBytes + 4 + 32;
const macBytes = 32;
/** The SubjectPublicKeyInfo of an X25519 key is this prefix and the key's 32 bytes. */
const spkiPrefix = Buffer.from('302a300506032b656e032100', 'hex');
/** In the last byte of an X25519 key: set if the sender tells its version. */
const versionFlag = 0x80;

export function encodeDialRequest(identity: Identity, to: PeerId): Uint8Array {
  return encodeHeader(identity, messageTypes.dialRequest, to);
}

/**
 * Sender of a dial request or hello, as it claims. Undefined if the message is malformed, names an
 * unknown sender, or is addressed to another orderer or cluster.
 */
export function senderOf(identity: Identity, message: Uint8Array): PeerId | undefined {
  const bytes = Buffer.from(message);
  const expectedBytes = message[0] === messageTypes.dialRequest ? headerBytes : helloBytes;
  if (bytes.length !== expectedBytes || !bytes.subarray(1, 33).equals(identity.cluster))
    return undefined;
  const from = bytes.readUInt16LE(33);
  const isKnown = from < identity.keys.length && from !== identity.self;
  return isKnown && bytes.readUInt16LE(35) === identity.self ? from : undefined;
}

/**
 * One side of a handshake. Methods that take a message return undefined or false if it is invalid.
 */
export class Handshake {
  readonly peer: PeerId;
  readonly #identity: Identity;
  readonly #isInitiator: boolean;
  readonly #privateKey: KeyObject;
  readonly #hello: Uint8Array;
  #hasVersions = false;
  #transcript: Uint8Array = new Uint8Array();
  #sendingKeys: Uint8Array = new Uint8Array();
  #receivingKeys: Uint8Array = new Uint8Array();

  private constructor(identity: Identity, peer: PeerId, hello: Uint8Array | undefined) {
    const { publicKey, privateKey } = generateKeyPairSync('x25519');
    const ephemeral = publicKey.export({ type: 'spki', format: 'der' }).subarray(spkiPrefix.length);
    if (identity.version !== legacyVersion) ephemeral[31]! |= versionFlag;
    this.peer = peer;
    this.#identity = identity;
    this.#isInitiator = hello === undefined;
    this.#privateKey = privateKey;
    const registers = Buffer.alloc(4);
    registers.writeUInt32LE(identity.registerCount);
    this.#hello =
      hello ??
      Buffer.concat([encodeHeader(identity, messageTypes.hello, peer), registers, ephemeral]);
    if (hello !== undefined) this.#transcript = Buffer.concat([hello, ephemeral]);
  }

  static initiate(identity: Identity, to: PeerId): { handshake: Handshake; hello: Uint8Array } {
    const handshake = new Handshake(identity, to, undefined);
    return { handshake, hello: handshake.#hello };
  }

  /** Responder: checks a hello. */
  static accept(identity: Identity, received: Uint8Array): Handshake | undefined {
    const from = senderOf(identity, received);
    const hello = Buffer.from(received);
    if (from === undefined || hello[0] !== messageTypes.hello) return undefined;
    if (hello.readUInt32LE(headerBytes) !== identity.registerCount) return undefined;
    const handshake = new Handshake(identity, from, hello);
    return handshake.#deriveKeys(hello.subarray(-32)) ? handshake : undefined;
  }

  /** Initiator: checks the answer. The peer is authenticated from then on. */
  verifyAnswer(answer: Uint8Array): boolean {
    const ephemeral = answer.subarray(1, 33);
    this.#transcript = Buffer.concat([this.#hello, ephemeral]);
    if (answer[0] !== messageTypes.answer || !this.#verify(answer.subarray(33))) return false;
    return this.#deriveKeys(ephemeral);
  }

  /** Both sides: what this one signs, after it has checked the hello or the answer. */
  get bytesToSign(): Uint8Array {
    return this.#signedBytes(this.#isInitiator);
  }

  /** Both sides: the message with that signature, which is the proof or the answer. */
  encodeSigned(signature: Uint8Array): Uint8Array {
    return this.#isInitiator
      ? encodeMessage(messageTypes.proof, signature)
      : encodeMessage(messageTypes.answer, this.#transcript.subarray(-32), signature);
  }

  /** Responder: checks the proof. The peer is authenticated from then on. */
  verifyProof(proof: Uint8Array): boolean {
    return proof[0] === messageTypes.proof && this.#verify(proof.subarray(1));
  }

  /** Both sides: encodes the tokens of the memory regions that were opened to the peer. */
  encodeRegion(tokens: Uint8Array): Uint8Array {
    return encodeMessage(messageTypes.region, tokens, mac(this.#sendingKeys, tokens));
  }

  /** Both sides: decodes the peer's tokens. */
  decodeRegion(received: Uint8Array): Uint8Array | undefined {
    const tokens = received.slice(1, -macBytes);
    const tag = received.subarray(-macBytes);
    const isValid = received[0] === messageTypes.region && received.length > macBytes + 1;
    return isValid && timingSafeEqual(mac(this.#receivingKeys, tokens), tag) ? tokens : undefined;
  }

  /** True if both sides tell their versions. Known once the keys are derived. */
  get hasVersions(): boolean {
    return this.#hasVersions;
  }

  /** MAC keys of the vote board and the rings. */
  macKeys(): { sending: Uint8Array; receiving: Uint8Array } {
    return {
      sending: this.#sendingKeys.subarray(0, macKeysBytes),
      receiving: this.#receivingKeys.subarray(0, macKeysBytes),
    };
  }

  /** Keys that protect the connection itself, from authentication on. */
  streamKeys(): { sending: Uint8Array; receiving: Uint8Array } {
    return {
      sending: this.#sendingKeys.subarray(-streamKeyBytes),
      receiving: this.#receivingKeys.subarray(-streamKeyBytes),
    };
  }

  #deriveKeys(peerKey: Uint8Array): boolean {
    try {
      const key = Buffer.concat([spkiPrefix, peerKey]);
      const publicKey = createPublicKey({ key, format: 'der', type: 'spki' });
      const sharedSecret = diffieHellman({ privateKey: this.#privateKey, publicKey });
      const salt = createHash('sha256').update(this.#transcript).digest();
      const bytes = macKeysBytes + macBytes + streamKeyBytes;
      const derive = (label: string): Uint8Array =>
        new Uint8Array(hkdfSync('sha256', sharedSecret, salt, `verbatim/1/${label}`, bytes));
      const [initiator, responder] = [derive('caller'), derive('called')];
      this.#sendingKeys = this.#isInitiator ? initiator : responder;
      this.#receivingKeys = this.#isInitiator ? responder : initiator;
      this.#hasVersions =
        this.#identity.version !== legacyVersion && (peerKey[31]! & versionFlag) !== 0;
      return true;
    } catch {
      // OpenSSL rejects malformed keys, and those of small order.
      return false;
    }
  }

  #verify(signature: Uint8Array): boolean {
    return this.#identity.keys[this.peer]!.verify(this.#signedBytes(!this.#isInitiator), signature);
  }

  #signedBytes(byInitiator: boolean): Uint8Array {
    const kind = `verbatim/connection-${byInitiator ? 'caller' : 'called'}/1`;
    return Buffer.concat([Buffer.from(kind), this.#identity.cluster, this.#transcript]);
  }
}

function encodeMessage(type: number, ...parts: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat([Uint8Array.of(type), ...parts]);
}

function encodeHeader(identity: Identity, type: number, to: PeerId): Buffer {
  const bytes = Buffer.alloc(headerBytes);
  bytes[0] = type;
  bytes.set(identity.cluster, 1);
  bytes.writeUInt16LE(identity.self, 33);
  bytes.writeUInt16LE(to, 35);
  return bytes;
}

function mac(key: Uint8Array, tokens: Uint8Array): Buffer {
  const macKey = key.subarray(macKeysBytes, macKeysBytes + macBytes);
  return createHmac('sha256', macKey).update(tokens).digest();
}
