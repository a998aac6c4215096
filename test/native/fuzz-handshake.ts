/**
 * Fuzzes the handshake. The input makes honest orderers connect, and changes, truncates, delays,
 * repeats or redirects their messages, as an unauthenticated peer or one between two orderers
 * could. No peer may be accepted without a proof of identity, no unauthenticated connection may
 * stay open, and no message may cause an exception.
 */

import assert from 'node:assert/strict';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { legacyVersion, versionOf } from '../../orderer/encoding/protocol-versions.ts';
import {
  encodeDialRequest,
  Handshake,
  type Identity,
  messageTypes,
} from '../../orderer/transport/handshake.ts';
import { handshakesPerHeartbeatMax } from '../../orderer/transport/handshake-budget.ts';
import { LinkSizes } from '../../orderer/transport/link-sizes.ts';
import { PendingConnections } from '../../orderer/transport/pending-connections.ts';
import { type Device, linkTokensBytes, tokenBytes } from '../../rdma-binding/interface.ts';
import { answerHello, createProof } from '../support/signing.ts';
import { fuzz } from './fuzz.ts';

const signers = [0, 1, 2].map(() => generateSigner('ed25519').signer);
const keys = signers.map(({ publicKeyPem }) => nodeCrypto.publicKey(publicKeyPem)!);
const cluster = Buffer.alloc(32, 'cluster');
const identities = signers.map((signer, self): Identity => {
  // The tested orderer tells its version, the others speak protocol 1.
  const version = self === 1 ? versionOf('') : legacyVersion;
  return { self, keys, signer, cluster, registerCount: 64, version };
});
/** The first one connects to the tested orderer, which connects to the last one. */
const [initiator, tested, acceptor] = identities as [Identity, Identity, Identity];

/**
 * Limits that `orderer/transport/pending-connections.ts` guarantees: pending connections at a time,
 * answers between two heartbeats, and heartbeats until no connection is pending.
 */
const pendingMax = 64;
const answersMax = handshakesPerHeartbeatMax;
const heartbeatsMax = 9;

/**
 * The lowest three bits of a step. The bits above select a connection and a message, each counted
 * from the newest one.
 */
const stepKinds = {
  accept: 0,
  connect: 1,
  requestDial: 2,
  heartbeat: 3,
  grantMemory: 4,
  receiveFlood: 5,
  receive: 6,
  receiveCorrupted: 7,
};

/** A connection, and the state of the handshake of the honest orderer at its other end. */
type SimulatedConnection = {
  readonly id: number;
  readonly isIncoming: boolean;
  handshake?: Handshake | undefined;
};

/** The tested orderer, with a simulated device. */
class HandshakeScene {
  /** The peers that were accepted or that requested a connection, in order. */
  readonly outcome: string[] = [];
  /** All messages that honest orderers have sent to the tested one. */
  readonly honestMessages = [encodeDialRequest(acceptor, tested.self)];
  /** By connection number, from 1. */
  readonly connections: SimulatedConnection[] = [];
  readonly #pending = new Set<number>();
  readonly #authenticated = new Set<number>();
  readonly #pendingConnections: PendingConnections;
  #lastReceived: Uint8Array = new Uint8Array();
  #authenticatingPeer = -1;
  #answers = 0;

  constructor() {
    const device = {
      send: (number: number, bytes: Uint8Array) => this.#send(this.connections[number - 1]!, bytes),
      protect: (number: number, ...keys: Uint8Array[]) => this.#protect(number, keys),
      grantLinkRegions: (number: number) => this.#grantMemory(number, linkTokensBytes),
      grant: (number: number) => this.#grantMemory(number, tokenBytes),
      link: (number: number, _registerCount: number, _ours: Uint8Array, theirs: Uint8Array) => {
        this.#checkAuthentic();
        assert(
          Buffer.alloc(linkTokensBytes, number).equals(theirs),
          'link to memory that was never granted',
        );
        return true;
      },
      disconnect: (number: number) => this.#pending.delete(number),
    };
    const sizes = new LinkSizes(tested);
    this.#pendingConnections = new PendingConnections(device as unknown as Device, tested, sizes, {
      isAllowed: (peer) => identities[peer]!.self !== tested.self,
      onDialRequest: (peer) => this.outcome.push(`${peer} requested a connection`),
      onAuthenticated: (peer) => {
        this.#authenticatingPeer = peer;
      },
      onEstablished: (peer, number) => {
        this.#pending.delete(number);
        this.outcome.push(`${peer} connected`);
      },
      onRejected: () => {},
    });
  }

  accept(handshake?: Handshake): number {
    const number = this.#connect({ id: initiator.self, isIncoming: true, handshake });
    this.#pendingConnections.onAccepted(number);
    const incoming = [...this.#pending].filter(
      (connection) => this.connections[connection - 1]!.isIncoming,
    );
    assert(incoming.length <= pendingMax, 'too many pending connections');
    return number;
  }

  connect(): void {
    this.#pendingConnections.sendHello(
      this.#connect({ id: acceptor.self, isIncoming: false }),
      acceptor.self,
    );
  }

  requestDial(): void {
    this.#pendingConnections.sendDialRequest(
      this.#connect({ id: initiator.self, isIncoming: false }),
      initiator.self,
    );
  }

  receive(number: number, message: Uint8Array): void {
    this.#lastReceived = message;
    const bytes = Uint8Array.from(message);
    this.#pendingConnections.onMessage(number, bytes);
    bytes.fill(0xee); // the device reuses its memory
  }

  heartbeat(): void {
    this.#answers = 0;
    this.#pendingConnections.heartbeat();
  }

  finish(): void {
    for (let count = 0; count < heartbeatsMax; count += 1) this.heartbeat();
    assert.equal(this.#pending.size, 0, 'an unauthenticated connection stays open');
  }

  #connect(connection: SimulatedConnection): number {
    const number = this.connections.push(connection);
    this.#pending.add(number);
    return number;
  }

  /**
   * Delivers a message of the tested orderer to the honest one at the other end, which prepares its
   * next message.
   */
  #send(connection: SimulatedConnection, bytes: Uint8Array): boolean {
    if (bytes[0] === messageTypes.hello) {
      const { handshake, answer } = answerHello(acceptor, bytes)!;
      connection.handshake = handshake;
      this.honestMessages.push(answer);
    } else if (bytes[0] === messageTypes.answer) {
      this.#answers += 1;
      assert(this.#answers <= answersMax, 'too many answers');
      const proof = connection.handshake && createProof(initiator, connection.handshake, bytes);
      if (proof) this.honestMessages.push(proof);
    }
    return true;
  }

  /** Checks that the last message, which was accepted as authentic, is from an honest orderer. */
  #checkAuthentic(): void {
    const isAuthentic = this.honestMessages.some(
      (message) => Buffer.compare(message, this.#lastReceived) === 0,
    );
    assert(isAuthentic, 'accepted a message that no honest orderer sent');
  }

  /**
   * The tested orderer regards the peer as authenticated from here on: both must have the same
   * keys.
   */
  #protect(number: number, keys: readonly Uint8Array[]): void {
    this.#checkAuthentic();
    const ours = Buffer.concat(keys);
    const isShared = this.connections.some(({ id, handshake }) => {
      const theirs = handshake?.streamKeys();
      const mirrored = theirs && Buffer.concat([theirs.receiving, theirs.sending]);
      return id === this.#authenticatingPeer && mirrored?.equals(ours);
    });
    assert(isShared, `orderer ${this.#authenticatingPeer} has different keys`);
    this.#authenticated.add(number);
  }

  #grantMemory(number: number, bytes: number): Uint8Array {
    assert(this.#authenticated.has(number), 'memory granted before authentication');
    return Buffer.alloc(bytes, 0xff);
  }
}

/**
 * Runs the steps of an input. Returns the peers that were accepted or that requested a connection.
 */
function runSteps(input: Uint8Array): readonly string[] {
  const scene = new HandshakeScene();
  scene.accept();
  let at = 0;
  const next = (): number => input[at++] ?? 0;
  /** Replaces the last bytes of a message by bytes of the input. */
  const replaceTail = (message: Uint8Array): Uint8Array => {
    const kept = message.subarray(0, message.length - (next() % (message.length + 1)));
    const count = next();
    at += count;
    return Buffer.concat([kept, input.subarray(at - count, at)]);
  };
  const flipByte = (message: Uint8Array): Uint8Array => {
    const bytes = Uint8Array.from(message);
    bytes[bytes.length - 1 - (next() % bytes.length)]! ^= 0xff;
    return bytes;
  };
  while (at < input.length) {
    const step = next();
    const { honestMessages, connections } = scene;
    const number = connections.length - (((step >> 3) & 3) % connections.length);
    const message =
      honestMessages[honestMessages.length - 1 - ((step >> 5) % honestMessages.length)]!;
    switch (step & 7) {
      case stepKinds.accept: {
        const { handshake, hello } = Handshake.initiate(initiator, tested.self);
        scene.accept(handshake);
        honestMessages.push(hello);
        break;
      }
      case stepKinds.connect:
        scene.connect();
        break;
      case stepKinds.requestDial:
        scene.requestDial();
        break;
      case stepKinds.heartbeat:
        scene.heartbeat();
        break;
      case stepKinds.grantMemory: {
        const tokens = Buffer.alloc(next() || linkTokensBytes + tokenBytes, number);
        const region = connections[number - 1]!.handshake?.encodeRegion(tokens);
        if (region) honestMessages.push(region);
        break;
      }
      case stepKinds.receive:
        scene.receive(number, replaceTail(message));
        break;
      case stepKinds.receiveCorrupted:
        scene.receive(number, flipByte(message));
        break;
      case stepKinds.receiveFlood: {
        const bytes = replaceTail(message);
        for (let i = 0; i <= pendingMax; i += 1) scene.receive(scene.accept(), bytes);
        break;
      }
    }
  }
  scene.finish();
  return scene.outcome;
}

const { accept, connect } = stepKinds;
const receive = [stepKinds.receive, 0, 0];
const grantMemory = [stepKinds.grantMemory, 0];
/**
 * A run without faults: one orderer requests a connection, another connects and authenticates, and
 * the first is connected to.
 */
const honest = [
  receive,
  accept,
  receive,
  receive,
  grantMemory,
  receive,
  connect,
  receive,
  grantMemory,
  receive,
].flat();
assert.deepEqual(runSteps(Uint8Array.from(honest)), [
  '2 requested a connection',
  '0 connected',
  '2 connected',
]);
fuzz(runSteps, honest, '/orderer/transport/');
