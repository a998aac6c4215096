import t from 'tap';
import { gauge } from '../../../base/metrics/metric.ts';
import { createReporter } from '../../../fabric/operations/statsd.ts';
import { MetricRegistry } from '../../../orderer/host/operations/metric-registry.ts';

t.test('statsd report: lines have the names and formats of Fabric’s orderers', async (t) => {
  const metrics = new MetricRegistry();
  const takeReport = createReporter(metrics, 'orderer1');
  const addGauge = (name: string, value: number, label: string): void =>
    metrics.add(() => [gauge(name, 'Help.', [{ labels: { label }, value }])]);
  addGauge('consensus_etcdraft_committed_block_number', 41, 'mychannel');
  addGauge('consensus_BFT_is_leader', 1, 'my.channel');
  addGauge('fabric_version', 1, '3.1.0');
  addGauge('participation_status', -1, 'a|b:c\nd e');
  const labelNames = ['service', 'method'];
  const labels = ['orderer_AtomicBroadcast', 'Deliver'];
  metrics
    .counter('grpc_server_stream_requests_received', 'Help.', labelNames)
    .with(...labels)
    .add(3);
  metrics.counter('deliver_streams_opened', 'Help.').with().add(0);
  const duration = metrics.histogram('broadcast_validate_duration', 'Help.', ['channel']);
  for (const seconds of [0.25, 0.0000004]) duration.with('mychannel').observe(seconds);
  t.strictSame((await takeReport()).lines, [
    'orderer1.broadcast.validate_duration.mychannel:0.250000|ms',
    'orderer1.broadcast.validate_duration.mychannel:0.000000|ms',
    'orderer1.consensus.BFT.is_leader.my_channel:1.000000|g',
    'orderer1.consensus.etcdraft.committed_block_number.mychannel:41.000000|g',
    'orderer1.fabric_version.3_1_0:1.000000|g',
    'orderer1.grpc.server.stream_requests_received.orderer_AtomicBroadcast.Deliver:3.000000|c',
    'orderer1.participation.status.a_b_c_d_e:0.000000|g',
  ]);
});

t.test('statsd report: counts are repeated until the server has them, times are not', async (t) => {
  const metrics = new MetricRegistry();
  const counter = metrics.counter('deliver_streams_opened', 'Help.').with();
  const duration = metrics.histogram('broadcast_validate_duration', 'Help.').with();
  const takeReport = createReporter(metrics, 'a.b.');
  counter.add();
  duration.observe(2);
  const time = 'a.b.broadcast.validate_duration:2.000000|ms';
  t.strictSame((await takeReport()).lines, [time, 'a.b.deliver.streams_opened:1.000000|c']);
  const second = await takeReport();
  t.strictSame(second.lines, ['a.b.deliver.streams_opened:1.000000|c']);
  counter.add(5);
  second.confirm();
  const third = await takeReport();
  t.strictSame(third.lines, ['a.b.deliver.streams_opened:5.000000|c']);
  third.confirm();
  t.strictSame((await takeReport()).lines, []);
});

t.test('statsd report: of many times it has a sample with its rate', async (t) => {
  const metrics = new MetricRegistry();
  const takeReport = createReporter(metrics, '');
  const duration = metrics.histogram('broadcast_enqueue_duration', 'Help.').with();
  for (let index = 0; index < 100_000; index++) duration.observe(index);
  const { lines } = await takeReport();
  t.equal(lines.length, 100);
  t.ok(lines.every((line) => line.endsWith('|ms|@0.001000000')));
  const values = lines.map((line) => Number(/:([\d.]+)\|/.exec(line)?.[1]));
  t.ok(Math.max(...values) > 1_000, 'it has later values too');
  duration.observe(7);
  t.strictSame((await takeReport()).lines, ['broadcast.enqueue_duration:7.000000|ms']);
});
