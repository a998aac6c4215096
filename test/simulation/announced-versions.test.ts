/** A faulty origin announces another version to each replica, so that its config is valid at one of them only. */
import t from 'tap';
import type { Environment } from '../../orderer/reconfiguration/environment.ts';
import { type AttackSetup, isFrame } from './byzantine/messages.ts';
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
