import t from 'tap';
import { Metrics } from '../../orderer/observability/metrics.ts';

t.test('metrics: a counter has a total', async (t) => {
  const metrics = new Metrics();
  t.equal(metrics.get('envelopes'), 0);
  metrics.count('envelopes', 45);
  metrics.count('envelopes');
  t.equal(metrics.get('envelopes'), 46);
});
