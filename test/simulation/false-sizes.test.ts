/** A faulty primary names a batch with its true size in one proposal, and with a false one in another. */
import t from 'tap';
import { hasRoom } from '../../orderer/consensus/shared/proposing.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import type { SentProposal, WireMessage } from './byzantine/interceptor.ts';
import type { Attack, AttackSetup } from './byzantine/messages.ts';
import { Scenario } from './scenario.ts';

const [origin, victim] = [1, 2];

/** The same batches for the next sequence. */
function withFalseSize(setup: AttackSetup, { view, proposal }: SentProposal): WireMessage {
  const references = proposal.references.map((each) => ({ ...each, bytes: 2 ** 32 - 1 }));
  return setup.forger.encodeProposal(setup, view, {
    ...proposal,
    sequence: proposal.sequence + 1,
    references,
  });
}

/** The primary answers no request for a batch, and signs no block. */
const overstateSize: Attack = (setup) => ({
  transformSent(to, message) {
    if (message.lane === 'frame') return [];
    const sent = setup.forger.decodeProposal(setup, message);
    if (to !== victim || sent?.proposal.sequence !== 1) return [message];
    return [message, withFalseSize(setup, sent)];
  },
});

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['hybrid', 3],
] as const) {
  t.test(`fetching: a false size keeps no replica from a batch (${faultModel})`, async (t) => {
    const scenario = await Scenario.start({
      profile: { faultModel, n, honestMs: 0 },
      attacks: new Map([[0, overstateSize]]),
    });
    // The victim misses the push.
    scenario.cluster.epochNetworks.disconnect(origin, victim);
    scenario.submit(origin);
    await scenario.advance(15);
    scenario.cluster.epochNetworks.connect(origin, victim);
    await scenario.advance(100);
    scenario.submit(origin);
    await scenario.advance(2000);
    t.equal(scenario.heightOf(victim), 3);
  });
}

t.test('suspicion: the false size of an obsolete batch pauses no timer', async (t) => {
  const repeatWithFalseSize: Attack = (setup) => ({
    transformSent(_to, message) {
      const sent = setup.forger.decodeProposal(setup, message);
      return sent === undefined ? [message] : [message, withFalseSize(setup, sent)];
    },
  });
  const scenario = await Scenario.start({
    profile: { honestMs: 0, ledgerMs: 10_000, settings: { uncertifiedBytesMax: 2 ** 26 } },
    attacks: new Map([[0, repeatWithFalseSize]]),
  });
  scenario.submit(origin);
  const replica = scenario.channelOf(victim).protocolState as SharedState;
  await scenario.waitUntil('both are decided', () => replica.decided === 2, 1);
  t.equal(replica.certified, 0);
  t.ok(hasRoom(replica));
});
