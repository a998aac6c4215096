import t from 'tap';
import { Metrics } from '../../orderer/host/operations/metric-registry.ts';

t.test('metrics: counters, gauges and histograms have the text format of Prometheus', async (t) => {
  const metrics = new Metrics();
  const sent = metrics.counter('deliver_blocks_sent', 'Blocks sent.', ['channel', 'filtered']);
  const opened = metrics.counter('deliver_streams_opened', 'Streams opened.');
  const duration = metrics.histogram('validate_duration', 'Time to validate.', ['type'], [0.1, 1]);
  metrics.gauge('ledger_blockchain_height', 'Height.', ['channel'], () => [
    { labels: ['a"b\\c\nd'], value: 7 },
  ]);
  metrics.counter('unused', 'Has labels, and no series yet.', ['channel']);
  sent.with('mychannel', 'false').add();
  sent.with('mychannel', 'false').add(2);
  opened.with().add(0);
  for (const seconds of [0.05, 0.1, 0.5, 30]) duration.with('MESSAGE').observe(seconds);
  t.equal(
    metrics.write(),
    `# HELP deliver_blocks_sent Blocks sent.
# TYPE deliver_blocks_sent counter
deliver_blocks_sent{channel="mychannel",filtered="false"} 3
# HELP deliver_streams_opened Streams opened.
# TYPE deliver_streams_opened counter
deliver_streams_opened 0
# HELP ledger_blockchain_height Height.
# TYPE ledger_blockchain_height gauge
ledger_blockchain_height{channel="a\\"b\\\\c\\nd"} 7
# HELP validate_duration Time to validate.
# TYPE validate_duration histogram
validate_duration_bucket{type="MESSAGE",le="0.1"} 2
validate_duration_bucket{type="MESSAGE",le="1"} 3
validate_duration_bucket{type="MESSAGE",le="+Inf"} 4
validate_duration_sum{type="MESSAGE"} 30.65
validate_duration_count{type="MESSAGE"} 4
`,
  );
  t.throws(() => metrics.counter('unused', 'Again.'), { message: /unused is defined twice/ });
});

t.test('metrics: label values of clients beyond the limit share one series', async (t) => {
  const metrics = new Metrics();
  const received = metrics.counter('received', 'Requests.', ['channel']);
  for (let index = 0; index < 1_500; index++) received.with(`channel${index}`).add();
  const lines = metrics.write().split('\n');
  t.equal(lines.filter((line) => line.startsWith('received{')).length, 1_001);
  t.ok(lines.includes('received{channel="other"} 500'));
});
