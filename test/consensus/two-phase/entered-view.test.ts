/** A primary can learn from a backup that its own view has begun, if it has begun it before a restart. */
import t from 'tap';
import { batch, Host, sent, TestedCore } from './fixtures.ts';

t.test('primary: proposes nothing in a view that it has entered by a report', async (t) => {
  const [beforeRestart, backup] = [new Host(1), new Host(2)];
  const reports = [beforeRestart, backup].map((host) => host.call({ kind: 'leave', view: 1 }));
  const newView = beforeRestart.call({ kind: 'lead', view: 1, reports });
  const core = new TestedCore({ self: 1 });
  const effects = [
    ...core.receive(2, {
      kind: 'report',
      report: backup.call({ kind: 'accept', report: newView }),
    }),
    ...core.input({ kind: 'ready', reference: batch(2, 1) }),
    ...core.tick(3),
  ];
  t.equal(core.state.view, 1);
  t.strictSame(sent(effects, 'proposal'), [], 'it may have proposed this sequence already');
});
