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

/** The misled replicas take the origin for an orderer of an earlier version. */
const announceEarlierTo =
  (isMisled: (position: number) => boolean) =>
  (honest: Environment): Environment => ({
    ...honest,
    transport(epoch, position, signer) {
      const transport = honest.transport(epoch, position, signer);
      const peerInfo = transport.peerInfo.bind(transport);
      if (isMisled(position)) {
        const earlier = { protocol: 8 };
        transport.peerInfo = (peer) => ({ ...peerInfo(peer), ...(peer === origin && earlier) });
      }
      return transport;
    },
  });

const environment = announceEarlierTo((position) => position > favoured);

const silence = (): AttackHooks => ({ transformSent: () => [] });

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
          const rival = { ...reference, incarnation: reference.incarnation + 1 };
          pushBatch(setup, [to], rival, scenario.clients.createEnvelope());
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

for (const [n, believer, outcome] of [
  [4, favoured, 'is ordered if one of four has voted for it'],
  [5, favoured, 'is ordered if one of five has voted for it'],
  [4, origin, 'is refused if only an earlier version has voted for it'],
] as const) {
  t.test(`config: without attestations, it ${outcome}`, async (t) => {
    const liars = n === 5 ? [origin, accomplice] : [origin];
    const scenario = await Scenario.start({
      profile: {
        faultModel: 'hybrid',
        n,
        honestMs: 0,
        settings: { strictBlocks: false, hardened: false },
      },
      attacks: new Map(liars.map((id) => [id, id === origin ? proposeOnce : silence])),
      injectedBug: { environment: announceEarlierTo((position) => position !== believer) },
    });
    t.ok(submitStrictBlocks(scenario.cluster, scenario.orderers[origin]!));
    await scenario.advance(100);
    scenario.submit(3);
    await scenario.advance(1500);
    t.equal(scenario.clients.uncertifiedEnvelopes, 0);
    t.equal(scenario.channelOf(3).config.settings.strictBlocks, believer === favoured);

    /** As above, a batch takes the register of the config. The origin proposes the config, and falls silent. */
    function proposeOnce(setup: AttackSetup): AttackHooks {
      return {
        shouldDeliver: (_from, message) => !isAttestation(setup, message),
        transformSent(to, message) {
          if (message.lane !== 'payload' || to !== favoured) return [];
          const config = { ...message, bytes: Uint8Array.from(message.bytes) };
          const { reference } = readBatch(setup.bulk, setup.epoch.id, config.bytes, {
            ...setup.settings,
            n,
          })!;
          const proposal = {
            content: 'config',
            sequence: 1,
            time: 0,
            references: [reference],
          } as const;
          const rival = { ...reference, incarnation: reference.incarnation + 1 };
          pushBatch(setup, [to], rival, scenario.clients.createEnvelope());
          setup.schedule(55, () => {
            for (const each of [config, ...setup.forger.propose(setup, 0, proposal)])
              setup.send(to, each);
          });
          return [];
        },
      };
    }
  });
}
