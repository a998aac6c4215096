import t from 'tap';
import { BlockFeeds } from '../../../fabric/grpc/block-feed.ts';
import { memoryConfig, TestOrganisation } from '../../support/fabric/organisation.ts';
import { MemoryChannel, MemoryRegistrar } from '../support/memory-channels.ts';

t.test('block feeds: share one bounded cache, and keep their blocks apart', async (t) => {
  const organisations = [new TestOrganisation('OrdererMSP', true)];
  const configOf = (channel: string) => memoryConfig(organisations, { channel });
  const channels = ['a', 'b', 'c'].map((name) => new MemoryChannel({ config: configOf(name) }));
  for (const channel of channels) channel.append(Buffer.from(channel.name.repeat(1_000)));
  const registrar = new MemoryRegistrar(channels, () => configOf('a'));
  const feeds = new BlockFeeds(registrar, 2_500);
  const read = async (name: string) => `${(await feeds.find(name)!.read(1))[0]?.full}`;
  for (const name of 'ababca') t.match(await read(name), name.repeat(1_000));
  t.strictSame(
    channels.map(({ reads }) => reads),
    [2, 1, 1],
  );

  const [firstBlock] = await channels[0]!.blocks(0, 1, 1);
  await registrar.remove('a');
  (await registrar.join(firstBlock!)).append(Buffer.from('joined again'));
  t.match(await read('a'), 'joined again');
});
