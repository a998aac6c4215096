/** All f Byzantine orderers vouch for an envelope that no listed writer has signed. */
import t from 'tap';
import { encodeEnvelope, parseEnvelope } from '../../ledger/envelope.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { type BatchFields, batchCodec } from './adversary/stage-frames.ts';
import type { Attack } from './byzantine/interceptor.ts';
import { type AttackSetup, encodeAttestation } from './byzantine/messages.ts';
import { Scenario } from './scenario.ts';

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['byzantine', 7],
  ['hybrid', 3],
  ['hybrid', 5],
] as const) {
  t.test(
    `verification: f of ${n} orderers in ${faultModel} cannot order a forged envelope`,
    async (t) => {
      const liars: AttackSetup[] = [];
      let ownBatch: BatchFields | undefined;
      const keepSetup: Attack<never> = (setup) => {
        liars[setup.self] = setup;
        return {
          transformSent(_to, message) {
            if (message.lane === 'payload')
              ownBatch ??= batchCodec.decode(Uint8Array.from(message.bytes), setup);
            return [message];
          },
        };
      };
      const { f } = faultModelOf(faultModel, n);
      const scenario = await Scenario.start({
        profile: { faultModel, n, writers: 'listed' },
        attacks: new Map(Array.from({ length: f }, (_, id) => [id, keepSetup])),
      });
      const primary = liars[0]!;
      const { payload } = parseEnvelope(scenario.clients.createEnvelope())!;
      const forged = encodeEnvelope(payload, new Uint8Array(32));
      scenario.submit(0);
      await scenario.advance(100);
      const template = ownBatch!;
      const unsigned = {
        ...template,
        reference: { ...template.reference, number: template.reference.number + 1 },
        envelopes: [forged, forged],
      };
      const batch = batchCodec.seal(batchCodec.sign(unsigned, primary, primary.signer), primary);
      const { reference, bytes, split } = batch;
      const sequence = scenario.replicaOf(0).decided + 1;
      const proposal = { content: 'batches', sequence, time: 0, references: [reference] } as const;
      const messages = primary.forger.propose(primary, 0, proposal);
      const correctIds = Array.from({ length: n - f }, (_, i) => f + i);
      for (const to of correctIds)
        for (const liar of liars)
          liar.send(to, encodeAttestation(liar, { kind: 'attest', ...reference }));
      await scenario.advance(3);
      for (let to = 1; to < n; to++)
        for (const message of [{ lane: 'payload', bytes, split } as const, ...messages])
          primary.send(to, message);
      await scenario.advance(300);
      t.ok(scenario.cluster.eventCounts.get('ban'), 'a correct orderer has verified the batch');
      await scenario.recover();
    },
  );
}
