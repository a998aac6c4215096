/** For tests that play an orderer or its device: signed messages and handshakes, and signatures that come late. */

import { strict as assert } from 'node:assert';
import { setImmediate } from 'node:timers/promises';
import type { Signer } from '../../ledger/crypto-interface.ts';
import type { Authenticator } from '../../orderer/consensus/interface.ts';
import { toHex } from '../../orderer/encoding/bytes.ts';
import type { OrdererSigner } from '../../orderer/signing/orderer-signer.ts';
import { SigningQueue } from '../../orderer/signing/signing-queue.ts';
import { Handshake, type Identity } from '../../orderer/transport/handshake.ts';

export function signMessage<Any, Message extends Any>(
  authenticator: Authenticator<Any>,
  signer: Signer,
  message: Message,
): Message {
  return { ...message, proof: toHex(signer.sign(authenticator.signedBytes(message))) };
}

const signHandshake = ({ signer }: Identity, handshake: Handshake): Uint8Array =>
  handshake.encodeSigned(signer.sign(handshake.bytesToSign) as Uint8Array);

/** Undefined if the hello is invalid. */
export function answerHello(identity: Identity, hello: Uint8Array) {
  const handshake = Handshake.accept(identity, hello);
  return handshake && { handshake, answer: signHandshake(identity, handshake) };
}

/** Undefined if the answer is invalid. */
export function createProof(identity: Identity, handshake: Handshake, answer: Uint8Array) {
  return handshake.verifyAnswer(answer) ? signHandshake(identity, handshake) : undefined;
}

/** A device that answers when the test says so. By default, its signature of a message is the message. */
export function createManualDevice() {
  const open: {
    readonly message: Uint8Array;
    answer(signature?: Uint8Array | false): Promise<void>;
  }[] = [];
  const device: { problem: string | undefined } = { problem: undefined };
  const sign = (message: Uint8Array) =>
    new Promise<Uint8Array | undefined>((resolve) => {
      const answer = (signature: Uint8Array | false = message) => {
        resolve(signature || undefined);
        return setImmediate();
      };
      open.push({ message, answer });
    });
  const signer: OrdererSigner = { algorithm: 'p256', publicKeyPem: '', device, sign };
  return { signer, device, open };
}

/** A queue whose errors end the test. */
export const queueOf = (signer: OrdererSigner, onLateSignatures = () => {}): SigningQueue =>
  new SigningQueue(signer, { onLateSignatures, onFatal: assert.fail });
