import t from 'tap';
import { gauge, type Metric } from '../../base/metrics/metric.ts';
import { channelMetrics } from '../../orderer/host/operations/host-metrics.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';

t.test('metrics: counters, gauges and histograms have the text format of Prometheus', async (t) => {
  const metrics = new MetricRegistry();
  const sent = metrics.counter('deliver_blocks_sent', 'Blocks sent.', ['channel', 'filtered']);
  const opened = metrics.counter('deliver_streams_opened', 'Streams opened.');
  const duration = metrics.histogram('validate_duration', 'Time to validate.', ['type'], [0.1, 1]);
  for (const channel of ['a"b\\c\nd', 'e'])
    metrics.add(async () => [
      gauge('ledger_blockchain_height', 'Height.', [{ labels: { channel }, value: 7 }]),
    ]);
  sent.with('mychannel', 'false').add();
  sent.with('mychannel', 'false').add(2);
  opened.with().add(0);
  for (const seconds of [0.05, 0.1, 0.5, 30]) duration.with('MESSAGE').observe(seconds);
  t.equal(
    await metrics.text(),
    `# HELP deliver_blocks_sent Blocks sent.
# TYPE deliver_blocks_sent counter
deliver_blocks_sent{channel="mychannel",filtered="false"} 3
# HELP deliver_streams_opened Streams opened.
# TYPE deliver_streams_opened counter
deliver_streams_opened 0
# HELP ledger_blockchain_height Height.
# TYPE ledger_blockchain_height gauge
ledger_blockchain_height{channel="a\\"b\\\\c\\nd"} 7
ledger_blockchain_height{channel="e"} 7
# HELP validate_duration Time to validate.
# TYPE validate_duration histogram
validate_duration_bucket{type="MESSAGE",le="0.1"} 2
validate_duration_bucket{type="MESSAGE",le="1"} 3
validate_duration_bucket{type="MESSAGE",le="+Inf"} 4
validate_duration_sum{type="MESSAGE"} 30.65
validate_duration_count{type="MESSAGE"} 4
`,
  );
});

t.test('metrics: label values of clients beyond the limit share one series', async (t) => {
  const metrics = new MetricRegistry();
  const received = metrics.counter('received', 'Requests.', ['channel']);
  for (let index = 0; index < 1_500; index++) received.with(`channel${index}`).add();
  const lines = (await metrics.text()).split('\n');
  t.equal(lines.filter((line) => line.startsWith('received{')).length, 1_001);
  t.ok(lines.includes('received{channel="other"} 500'));
});

t.test(
  'metrics: channels are told apart by a label, and a silent one shows as not ready',
  async (t) => {
    const timeouts: (() => void)[] = [];
    t.capture(
      globalThis,
      'setTimeout',
      (run: (value: unknown) => void, _ms: number, value: unknown) => {
        timeouts.push(() => run(value));
      },
    );
    const own = [
      gauge('verbatim_height', 'Height.', 3),
      gauge('verbatim_peer_connected', 'Peer.', 0),
    ];
    const channel = (name: string, pass: boolean, metrics: () => Promise<Metric[]>) => ({
      name,
      health: { checks: [{ name: 'channel', pass, observed: '' }], standstillMs: 0 },
      metrics,
    });
    let silentRequests = 0;
    const channels = [
      channel('first', true, async () => own),
      { ...channel('followed', false, async () => own), relation: 'follower' as const },
      channel('stopped', false, () => Promise.reject(new Error('stopped'))),
      channel('silent', false, () => new Promise(() => silentRequests++)),
    ];
    const metrics = new MetricRegistry();
    metrics.add(() => channelMetrics(channels, 'first'));
    const reading = metrics.text();
    await new Promise(setImmediate);
    for (const run of timeouts) run();
    t.strictSame((await reading).match(/^verbatim_(check|height|peer).*/gm), [
      'verbatim_check_passes{check="channel"} 1',
      'verbatim_check_passes{channel="stopped",check="channel"} 0',
      'verbatim_check_passes{channel="silent",check="channel"} 0',
      'verbatim_height 3',
      'verbatim_height{channel="followed"} 3',
      'verbatim_peer_connected 0',
    ]);
    await metrics.text();
    t.equal(silentRequests, 1, 'requests do not pile up at a thread that hangs');
  },
);
