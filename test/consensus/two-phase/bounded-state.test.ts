/** The memory and the answers that a Byzantine replica can cause are bounded. */
import t from 'tap';
import type { Report } from '../../../counter/interface.ts';
import { linkOf } from '../../../orderer/consensus/two-phase/wire/fields.ts';
import { digestOfText } from '../core-simulation/simulated-chain.ts';
import { countValues } from '../fixtures.ts';
import { batch, config, context, Host, sent, TestedCore } from './fixtures.ts';

/** Each acts for the Byzantine replica 0, differently in each round. Replica 2 is correct. */
const attacks: Readonly<Record<string, (core: TestedCore, hosts: Host[], round: number) => void>> =
  {
    'proposals and links that its counter never votes for': (core, _hosts, round) => {
      const sequence = 1 + (round % (2 * config.window));
      const proposal = {
        content: 'batches',
        sequence,
        time: round,
        references: [batch(0, round)],
      } as const;
      const link = linkOf(context, digestOfText(`${round}`), proposal);
      for (const view of [0, config.n * round]) core.receive(0, { kind: 'proposal', view, link });
      core.receive(0, { kind: 'link', link });
    },
    'an endless chain without payload': (core, [host], _round) => {
      const { link, report } = host!.propose();
      core.receive(0, { kind: 'proposal', view: 0, link });
      core.receive(0, { kind: 'report', report });
    },
    'an endless chain without links': (core, [host]) => {
      core.receive(0, { kind: 'report', report: host!.propose().report });
    },
    'view-changes': (core, [host], view) => {
      core.receive(0, { kind: 'report', report: host!.call({ kind: 'leave', view }) });
    },
    'a window of proposals in each of its views': (core, [host, , other], round) => {
      const view = config.n * round;
      const reports: Report[] = [host!, other!].map((each) => each.call({ kind: 'leave', view }));
      core.receive(0, { kind: 'report', report: host!.call({ kind: 'lead', view, reports }) });
      for (let sequence = 1; sequence <= config.window; sequence++) {
        const proposal = { content: 'null', sequence, time: 0, references: [] } as const;
        core.receive(0, {
          kind: 'proposal',
          view,
          link: linkOf(context, digestOfText(`${round}`), proposal),
        });
      }
    },
    checkpoints: (core, _hosts, round) => {
      const sequence = config.checkpointInterval * round;
      core.receive(0, {
        kind: 'checkpoint',
        sequence,
        height: round,
        tip: '',
        state: '',
        proof: '',
      });
    },
  };

t.test(
  'state: messages of a Byzantine replica with a sound counter take bounded memory (I19)',
  async (t) => {
    for (const [name, attack] of Object.entries(attacks)) {
      for (const ticksPerRound of [0, 1]) {
        const core = new TestedCore();
        const hosts = [0, 1, 2].map((replica) => new Host(replica));
        const sizes = Array.from({ length: 300 }, (_, round) => {
          attack(core, hosts, round + 1);
          core.tick(ticksPerRound);
          return countValues(core.state);
        });
        t.ok(Math.max(...sizes.slice(100)) <= Math.max(...sizes.slice(0, 100)), name);
      }
    }
  },
);

t.test(
  'link requests: the number of repeated answers per status interval is limited',
  async (t) => {
    const core = new TestedCore();
    const primary = new Host(0);
    for (let i = 0; i < 3; i++) core.follow(primary);
    const { sequence, head } = core.state.own;
    const request = (above: number): number[] =>
      sent(core.receive(2, { kind: 'link-request', sequence, head, above }), 'link').map(
        ({ link }) => link.proposal.sequence,
      );
    t.strictSame(request(1), [3, 2]);
    t.strictSame(request(0), [3, 2, 1]);
    t.strictSame(request(0), [3], `${config.checkpointInterval} repetitions in all`);
    t.strictSame(request(0), []);
    core.tick(config.statusTicks);
    t.strictSame(request(0), [3, 2, 1]);
  },
);

t.test('missing data: it is requested once per status interval', async (t) => {
  const core = new TestedCore();
  const primary = new Host(0);
  const { link, report } = primary.propose();
  core.receive(0, { kind: 'proposal', view: 0, link });
  core.receive(0, { kind: 'report', report });
  core.receive(0, { kind: 'report', report: primary.propose().report });
  const effects = core.tick(2 * config.statusTicks);
  t.equal(sent(effects, 'link-request').length, 3);
  t.equal(effects.filter(({ kind }) => kind === 'fetch').length, 2, 'after that with the proposal');
});
