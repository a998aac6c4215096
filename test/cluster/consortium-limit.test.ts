/** The limit of the disk in a consortium with two channels, where each member has its own. */
import t from 'tap';
import { foundConsortium } from '../networks/consortium.ts';
import { sizeOf } from '../support/folder-size.ts';
import { until } from '../support/until.ts';

t.test('disk limit: in a consortium, it prints the proposals with which it holds', async (t) => {
  const { servers, agree } = await foundConsortium(t);
  const alpha = servers[0]!;
  const apply = async (args: readonly string[]) =>
    alpha.require(['apply', await agree(args, servers)]);
  await apply(['channel', 'trade']);
  const { code, stdout } = await alpha.run(['network', 'limit', '0.08']);
  t.not(code, 0);
  const proposals = [...stdout.matchAll(/^ {2}verbatim consortium propose (.*)/gm)];
  t.equal(proposals.length, 2);
  for (const [, args] of proposals) await apply(args!.split(' '));
  t.match(await alpha.run(['network', 'limit', '0.08']), { code: 0, stdout: 'at most 0.08 GB' });
  t.match(await servers[1]!.run(['network', 'limit', '500']), { code: 0 }, 'no window is raised');
  const lines = Array.from({ length: 400 }, (_, index) => `${index}`.padEnd(128_000, 'x'));
  await alpha.require(['submit', '--lines'], `${lines.join('\n')}\n`);
  // The transactions and the journals together exceed the size at which pruning begins.
  await until(() => sizeOf(alpha.home) < 400 * 128_000);
  t.ok(sizeOf(servers[2]!.home) > 400 * 128_000, 'a member without a limit keeps all');
  t.notMatch(await alpha.require(['status']), /\(alpha\).* a warning/);
});
