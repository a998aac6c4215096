/**
 * Fuzzing by one of four orderers: random bytes and corrupted real messages on every lane. The
 * others must continue, without exceptions and with bounded memory.
 */

import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { decodeFrame, encodeFrame } from '../../orderer/consensus/pbft/wire/codec.ts';
import { MessageAuthenticator } from '../../orderer/consensus/pbft/wire/message-authenticator.ts';
import { ByzantinePeer, type LaneMessage } from '../support/byzantine-peer.ts';
import { noopEquivocationDetector } from '../support/noop-equivocation.ts';
import { allFrameKinds, boardRegisters } from '../support/pbft.ts';
import { signMessage } from '../support/signing.ts';

const rounds = 1500;
/** Rounds between two checks that the others make progress. */
const checkInterval = 100;

/** A deterministic source of random messages: each run is the same. */
class FuzzSource {
  #round = 0;

  bytes(length: number): Buffer {
    const blocks = Array.from({ length: Math.ceil(length / 32) }, () =>
      createHash('sha256')
        .update(`noise ${this.#round++}`)
        .digest(),
    );
    return Buffer.concat(blocks).subarray(0, length);
  }

  below(end: number): number {
    return this.bytes(4).readUInt32LE() % end;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  /** Changes a few bytes. The length changes only if the lane permits it. */
  corrupt(bytes: Uint8Array, isFixed: boolean): Uint8Array {
    const corrupted = Buffer.from(bytes);
    for (let count = this.below(4); count > 0 && corrupted.length > 0; count--) {
      // Most numbers are near the beginning, and small values reach the most code.
      const end = this.pick([8, 24, 64, corrupted.length]);
      corrupted[this.below(Math.min(end, corrupted.length))] = this.pick([
        0,
        1,
        255,
        this.below(256),
      ]);
    }
    return isFixed || this.below(8) > 0
      ? corrupted
      : corrupted.subarray(0, this.below(bytes.length));
  }

  /** A random message on a random lane. */
  message(registerCount: number): LaneMessage {
    const bytes = this.bytes(this.below(400));
    const kind = this.pick([...allFrameKinds, 0, 99]);
    return this.pick<LaneMessage>([
      { lane: 'payload', bytes, split: this.below(bytes.length + 1) },
      { lane: 'proposal', bytes },
      { lane: 'register', index: this.below(registerCount), bytes: this.bytes(48) },
      { lane: 'frame', kind, bytes },
    ]);
  }
}

/**
 * Makes the Byzantine orderer the sender and signer of a message, so that it passes authentication.
 */
function signAsOwn(
  byzantine: ByzantinePeer,
  authenticator: MessageAuthenticator,
  input: LaneMessage,
): LaneMessage {
  if (input.lane === 'payload' && input.bytes.length > 36) {
    input.bytes.set(byzantine.context.epoch);
    input.bytes.set([byzantine.self, 0, 0, 0], 32);
  }
  if (input.lane !== 'frame') return input;
  const message = decodeFrame(byzantine.context, input.kind, input.bytes);
  const [from, proof] = [byzantine.self, ''];
  const signer = byzantine.cluster.signers[from]!;
  if (message?.kind === 'checkpoint' || message?.kind === 'new-view')
    return {
      lane: 'frame',
      ...encodeFrame(signMessage(authenticator, signer, { ...message, proof })),
    };
  if (message?.kind === 'view-change')
    return {
      lane: 'frame',
      ...encodeFrame(signMessage(authenticator, signer, { ...message, from, proof })),
    };
  return input;
}

for (const self of [0, 3]) {
  t.test(`fuzzing: random messages of replica ${self} do not affect the others`, async (t) => {
    const settings = { window: 16, checkpointInterval: 4 };
    const byzantine = await ByzantinePeer.join(t, self, { settings, poolBytesMax: 2 ** 18 });
    const { context, cluster } = byzantine;
    const keys = cluster.signers.map(({ publicKeyPem }) => nodeCrypto.publicKey(publicKeyPem)!);
    const genesis = { sequence: 0, height: 1, tip: '', state: '', signatures: [] };
    const authenticator = new MessageAuthenticator({
      context,
      quorum: 3,
      keys,
      epochStart: genesis,
      equivocationDetector: noopEquivocationDetector(),
    });
    const fuzz = new FuzzSource();
    for (let round = 1; round <= rounds; round++) {
      const recorded = fuzz.pick([...byzantine.lastReceived.values()]);
      if (recorded === undefined || fuzz.below(4) === 0)
        byzantine.send(fuzz.message(boardRegisters(4, 16)));
      else {
        const bytes = fuzz.corrupt(recorded.bytes, recorded.lane === 'register');
        const split = recorded.lane === 'payload' ? Math.min(recorded.split, bytes.length) : 0;
        byzantine.send(
          signAsOwn(byzantine, authenticator, { ...recorded, bytes, split } as LaneMessage),
        );
      }
      await setImmediate();
      if (byzantine.isDisconnected) await byzantine.reconnect();
      if (round % checkInterval === 0 && !(await byzantine.canOthersCertify()))
        t.fail(`no progress in round ${round}`);
    }
    t.ok(byzantine.suspicions.length > 0);
    t.strictSame(
      // A batch with an invalid signature does not prove which orderer corrupted it.
      byzantine.suspicions.filter(({ replica = self }) => replica !== self),
      [],
    );
    for (const { bufferPool } of byzantine.others) t.ok(bufferPool.usedBytes < 2 ** 23);
  });
}
