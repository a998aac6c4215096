/** Four channels in one process with the log level `debug`: the log explains what the stages do. */
import { randomBytes } from 'node:crypto';
import t from 'tap';
import { encodeList } from '../../ledger/envelope.ts';
import { TestCluster } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

type Line = { readonly message: string; readonly reason?: string; readonly orderer?: number };

t.test('debug log: rejected envelopes and the loss of a primary are explained', async (t) => {
  const lines: Line[] = [];
  const log = (line: object): void => void lines.push(line as Line);
  const cluster = new TestCluster(4, { log, isDebug: true });
  t.teardown(() => cluster.close());
  for (let self = 0; self < 4; self++) await cluster.start(self);
  const certified = { wait: 'certified', timeoutMs: 60_000 } as const;
  const backup = cluster.orderers[1]!;
  const secret = 'never in a log';
  const list = encodeList([randomBytes(50), randomBytes(50), cluster.envelope(secret)]);
  await backup.channel.admission.submit(list, certified);
  const find = (message: string, reason: string): Line | undefined =>
    lines.find((line) => line.message === message && String(line.reason).includes(reason));
  t.match(find('envelopes rejected', 'bad-envelope'), { envelopes: 2, submitted: 3 });

  cluster.crash(0);
  await backup.channel.admission.submit(cluster.list('again'), certified);
  t.ok(find('new-view not sent', 'too few'));
  await until(() => backup.channel.consensus.view > 0);
  t.notOk(lines.some((line) => JSON.stringify(line).includes(secret)));
  t.ok(
    lines.every(({ orderer }) => orderer !== 0),
    'orderers are named by consenter id',
  );
});
