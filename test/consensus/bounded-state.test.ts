/** The memory for received messages is bounded, whatever a Byzantine replica sends (I19, B33). */
import t from 'tap';
import type { Message } from '../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { batch, config, countValues, genesis } from './fixtures.ts';

const byzantine = 3;

/** Well-formed messages of the Byzantine replica; all of them differ for each `count`. */
function byzantineMessages(count: number): Message[] {
  const view = byzantine + config.n * count;
  const sequence = 1 + (count % config.window);
  const digest = `forged ${count}`;
  const entry = { sequence, digest, view: view - 1 };
  const proposal = {
    content: 'batches',
    sequence,
    time: count,
    references: [batch(byzantine, count)],
  } as const;
  const viewChange = {
    kind: 'view-change',
    view,
    from: byzantine,
    checkpoint: genesis,
    prepared: [entry],
    prePrepared: [entry],
    proof: '',
  } as const;
  const named = { replica: byzantine, digest: config.digests.viewChange(viewChange) };
  return [
    { kind: 'pre-prepare', view, proposal, digest },
    { kind: 'prepare', view, sequence: count, digest },
    { kind: 'commit', view, sequence: count, digest },
    { kind: 'decided', sequence, digest },
    { kind: 'proposal-response', proposal, digest },
    { kind: 'checkpoint', sequence: 4 * count, height: count, tip: '', state: digest, proof: '' },
    viewChange,
    { kind: 'new-view', view, viewChanges: [named, named, named], choices: [], proof: '' },
  ];
}

t.test(
  'proposal requests: the number of repeated answers per status interval is limited',
  async (t) => {
    const state = initialState(config, { certificate: genesis });
    const references = [batch(0, 1)];
    const proposal = { content: 'batches', sequence: 1, time: 0, references } as const;
    const digest = config.digests.proposal(proposal);
    const countSent = (message: Message, from = byzantine): number =>
      step(state, { kind: 'message', from, message }).filter(({ kind }) => kind === 'send').length;
    countSent({ kind: 'pre-prepare', view: 0, proposal, digest }, 0);
    const count = (): number => {
      let sent = 0;
      for (let i = 0; i < 100; i++)
        sent += countSent({ kind: 'proposal-request', sequence: 1, digest });
      return sent;
    };
    t.equal(count(), 1 + config.checkpointInterval, 'the first answer is no repetition');
    for (let ticks = 0; ticks < config.statusTicks; ticks++)
      step(state, { kind: 'tick', clock: 0, missedTicks: 0, connected: [true, true, true, true] });
    t.equal(count(), config.checkpointInterval, 'again in the next status interval');
  },
);

t.test('state: messages of a Byzantine replica take bounded memory (M44)', async (t) => {
  const kinds = byzantineMessages(1).map(({ kind }) => kind);
  for (const selected of [kinds, ...kinds.map((kind) => [kind])]) {
    const state = initialState(config, { certificate: genesis });
    const sizes = [100, 1000].map((limit) => {
      for (let count = 1; count < limit; count++) {
        for (const message of byzantineMessages(count).filter(({ kind }) =>
          selected.includes(kind),
        ))
          step(state, { kind: 'message', from: byzantine, message });
      }
      return countValues(state);
    });
    t.ok(sizes[1]! <= sizes[0]!, `${selected.join(', ')}: 1000 messages take no more than 100`);
  }
});
