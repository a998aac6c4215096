/** What an orderer reports about its trusted counter. */
import t from 'tap';
import {
  EpochCounter,
  type EpochCounterDependencies,
} from '../../orderer/reconfiguration/epoch-counter.ts';

t.test('epoch counter: another instance is a problem before the next tick', async (t) => {
  const listed = { key: 'aa', instance: '01' };
  const status = { kind: 'reachable', identity: { ...listed } };
  const dependencies = { counter: { status }, epoch: { members: [listed] }, self: 0 };
  const counter = new EpochCounter(dependencies as unknown as EpochCounterDependencies);
  t.equal(counter.problem, undefined);
  status.identity.instance = '02';
  t.match(counter.problem, /another instance than/);
});
