/** A faulty origin tries to have a correct primary blamed for batches that it keeps from that primary. */
import { encodeEnvelope, encodePayload, headerTypes } from '../../../ledger/envelope.ts';
import type { BatchNumber } from '../../../orderer/consensus/types.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import { sealBatch } from '../../support/seal-batch.ts';
import { resealBatch } from './forged-ids.ts';
import { type AttackHooks, combineHooks, otherPeers, type WireMessage } from './interceptor.ts';
import { type AttackSetup, currentPrimary, isFrame } from './messages.ts';
import { suspectEveryPrimary } from './status.ts';

/** Pushes a batch of one envelope that its channel has not sealed. */
export function pushBatch(
  setup: AttackSetup,
  receivers: readonly PeerId[],
  id: Omit<BatchNumber, 'origin'>,
  envelope: Uint8Array,
): void {
  const { self, bulk, context, signer } = setup;
  const configSequence = setup.settings.strictBlocks ? 1 : setup.epoch.config.sequence;
  const batch = sealBatch(
    bulk,
    context.epoch,
    { ...id, origin: self, configSequence },
    {
      count: 1,
      lengths: Uint32Array.of(envelope.length),
      envelopes: envelope,
      envelopeIds: new Uint8Array(0),
    },
    (size) => new Uint8Array(size),
    (digest) => signer.sign(digest),
  );
  for (const peer of receivers) if (peer !== self) setup.send(peer, { lane: 'payload', ...batch });
}

/** An account holds four windows of batches. These are configs that never become valid or obsolete. */
export function fillAccount(setup: AttackSetup, receivers: readonly PeerId[]): void {
  const some = Uint8Array.of(1);
  const headers = { type: headerTypes.config, channel: setup.epoch.config.channel, timestampMs: 0 };
  const config = encodeEnvelope(
    encodePayload({ ...headers, creator: some, nonce: some, data: some }),
    some,
  );
  for (let index = 0; index < 4 * setup.settings.window; index++)
    pushBatch(setup, receivers, { incarnation: 1_000_000 + index, number: 1 }, config);
}

/**
 * Fills its account at the primary with configs that are never valid. Then it gives the backups bursts of
 * batches, each time the lowest number last, and waits for one of them to suspect the primary.
 */
export function hideBatchesFromPrimary(setup: AttackSetup): AttackHooks {
  const [batchesPerBurst, burstIntervalMs] = [40, 1000];
  let incarnation = 100;
  const sendBurst = (batch: WireMessage & { lane: 'payload' }): void => {
    const backups = otherPeers(setup).filter((peer) => peer !== currentPrimary(setup));
    const receivers = ++incarnation % 2 === 0 ? backups.slice(0, 1) : backups;
    const count = Math.min(setup.settings.batchEnvelopesMax, 20);
    for (let number = batchesPerBurst; number > 0; number--) {
      const next = resealBatch(setup, batch, { incarnation, number, count });
      for (const peer of receivers) setup.send(peer, next);
    }
    setup.schedule(burstIntervalMs, () => sendBurst(batch));
  };
  return combineHooks(suspectEveryPrimary(setup), {
    transformSent(_to, message) {
      if (message.lane === 'payload' && incarnation === 100) {
        fillAccount(setup, [currentPrimary(setup)]);
        sendBurst({ ...message, bytes: Uint8Array.from(message.bytes) });
      }
      return message.lane === 'payload' || isFrame(message, 'payloadResponse') ? [] : [message];
    },
  });
}
