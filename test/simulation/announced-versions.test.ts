/** A faulty origin announces another version to each replica, so that its config is valid at one of them only. */
import t from 'tap';
import { readBatch } from '../../orderer/payload/batch.ts';
import type { Environment } from '../../orderer/reconfiguration/environment.ts';
import { pushBatch } from './byzantine/hidden-batches.ts';
import { type AttackHooks, combineHooks } from './byzantine/interceptor.ts';
import {
  type AttackSetup,
  encodeAttestation,
  isAttestation,
  isFrame,
} from './byzantine/messages.ts';
import { submitStrictBlocks } from './reconfigure.ts';
import { Scenario } from './scenario.ts';

const [origin, accomplice, favoured] = [0, 1, 2];

/** The replicas behind the favoured one take the origin for an orderer of an earlier version. */
const environment = (honest: Environment): Environment => ({
  ...honest,
  transport(epoch, position, signer) {
    const transport = honest.transport(epoch, position, signer);
    const peerInfo = transport.peerInfo.bind(transport);
    if (position > favoured) {
      const earlier = { protocol: 8 };
      transport.peerInfo = (peer) => ({ ...peerInfo(peer), ...(peer === origin && earlier) });
    }
    return transport;
  },
});

/** Votes, but neither attests a batch nor signs a block. */
const onlyVote = ({ epoch }: AttackSetup) => ({
  transformSent(_to: number, message: Parameters<AttackSetup['send']>[1]) {
    const isAttestation = message.lane === 'register' && !epoch.board.isVote(message.register);
    return isAttestation || isFrame(message, 'blockSignature') ? [] : [message];
  },
});

t.test('config: the replicas follow one that has believed a faulty origin', async (t) => {
  const scenario = await Scenario.start({
    profile: { faultModel: 'hybrid', n: 5, settings: { strictBlocks: false } },
    attacks: new Map([origin, accomplice].map((id) => [id, onlyVote])),
    injectedBug: { environment },
  });
  t.ok(submitStrictBlocks(scenario.cluster, scenario.orderers[origin]!));
  await scenario.advance(500);
  scenario.submitToAll(3);
  await scenario.waitUntil('the order continues', () => scenario.heightOf(3) > 2);
  t.ok(scenario.channelOf(3).config.settings.strictBlocks);
});

t.test(
  'config: a replica follows the votes of others, even without their attestations',
  async (t) => {
    const scenario = await Scenario.start({
      profile: { honestMs: 0, settings: { strictBlocks: false, hardened: false } },
      attacks: new Map([[origin, proposeConfigBehindBatch]]),
      injectedBug: { environment },
    });
    t.ok(submitStrictBlocks(scenario.cluster, scenario.orderers[origin]!));
    await scenario.advance(1000);
    t.ok(scenario.channelOf(3).config.settings.strictBlocks);

    /** A batch with the number of the config takes the register in which the backups would attest that. */
    function proposeConfigBehindBatch(setup: AttackSetup): AttackHooks {
      return combineHooks(onlyVote(setup), {
        shouldDeliver: (_from, message) =>
          !isAttestation(setup, message) && !isFrame(message, 'blockSignature'),
        transformSent(to, message) {
          if (message.lane !== 'payload') return [message];
          const config = { ...message, bytes: Uint8Array.from(message.bytes) };
          const limits = { ...setup.settings, n: 4 };
          const { reference } = readBatch(setup.bulk, setup.epoch.id, config.bytes, limits)!;
          pushBatch(setup, [to], reference, scenario.clients.createEnvelope());
          setup.schedule(55, () => {
            setup.send(to, config);
            // Its own channel proposes the config when the others seem to attest it.
            const attestation = { kind: 'attest', ...reference } as const;
            setup.receive(to, encodeAttestation(setup, attestation));
          });
          return [];
        },
      });
    }
  },
);
