/** A faulty first consenter requests one epoch after another, and dates each back to the day before. */
import t from 'tap';
import { encodeList } from '../../ledger/envelope.ts';
import { restartRequest } from '../../ledger/updates/update.ts';
import type { Protocol } from '../../orderer/consensus/interface.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import { selectProtocol } from '../../orderer/epoch/select-protocol.ts';
import { Scenario } from './scenario.ts';

const liar = 0;
const dayMs = 24 * 60 * 60 * 1000;

/** Once there is a false time, the liar skips no view, and proposes only configs, with that time. */
function withFalseTime(protocol: Protocol, getFalseMs: () => number | undefined): Protocol {
  return {
    ...protocol,
    restore: (config, context, start) =>
      protocol.restore(config.self === liar ? { ...config, firstView: 0 } : config, context, start),
    step(state, input) {
      const [replica, clock] = [state as SharedState, getFalseMs()];
      if (replica.config.self !== liar || clock === undefined) return protocol.step(state, input);
      if (input.kind === 'ready' && !input.isConfig) return [];
      replica.clock = clock;
      for (const peer of replica.peers) peer.clockOffset = 0;
      return protocol.step(state, input.kind === 'tick' ? { ...input, clock } : input);
    },
  };
}

async function skipTime(scenario: Scenario, ms: number): Promise<void> {
  const clocks = scenario.cluster.profile.clocks as number[];
  for (const id of clocks.keys()) clocks[id]! += ms;
  // Idle orderers report their clocks less often.
  await scenario.advance(3000);
}

/** All requests have the same nonce. */
async function requestEpoch(scenario: Scenario): Promise<void> {
  const { random, signers, keys } = scenario.cluster;
  const { admission, epoch } = scenario.channelOf(liar);
  const restart = { id: liar + 1, nonce: new Uint8Array(24).fill(1), signer: signers[liar]! };
  const headers = { timestampMs: 0, nonce: random.nonces.bytes(24) };
  const request = restartRequest(keys, epoch.configBlock, restart, headers);
  void admission.submit(encodeList([request]), { wait: 'admitted', timeoutMs: 0 });
  await scenario.advance(500);
}

const countEpochs = (scenario: Scenario): number =>
  scenario.channelOf(1).config.sequence - scenario.cluster.config.sequence;

for (const hardened of [true, false]) {
  t.test(`epochs: a false time does not lift their limit, with hardened=${hardened}`, async (t) => {
    let falseMs: number | undefined;
    const scenario = await Scenario.start({
      profile: { honestMs: 0, settings: { hardened } },
      attacks: new Map([[liar, () => ({})]]),
      injectedBug: {
        environment: (environment) => ({
          ...environment,
          selectProtocol: (config) => withFalseTime(selectProtocol(config), () => falseMs),
        }),
      },
    });
    scenario.submit(1);
    await scenario.advance(200);
    falseMs = scenario.channelOf(1).state.timeMs;
    await skipTime(scenario, 2 * dayMs);
    for (let request = 0; request < 6; request++) {
      falseMs += 10_000;
      await requestEpoch(scenario);
    }
    t.equal(countEpochs(scenario), 2, 'the liar dates the first, and the next primary the second');
  });
}

t.test('epochs: a fifth request of one consenter has to wait', async (t) => {
  const scenario = await Scenario.start({ attacks: new Map([[liar, () => ({})]]) });
  for (let request = 0; request < 5; request++) {
    await skipTime(scenario, 10_000);
    await requestEpoch(scenario);
  }
  t.equal(countEpochs(scenario), 4);
});
