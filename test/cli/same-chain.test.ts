/** The comparison of a new orderer's chain with that of the members. The clock is that of the test. */
import t from 'tap';
import { admitOrderer, describeSetAside, findOtherChain } from '../../cli/members/procedure.ts';

t.test('new orderer: its newest block must be that of most members', async (t) => {
  let nowMs = 0;
  t.capture(performance, 'now', () => (nowMs += 60_000));
  const compare = (height: number, hashes: string[], isCertain = true) =>
    findOtherChain(
      5,
      async () => ({ height: 5, tip: 'aa' }),
      { fetchHeight: async () => height, fetchHashes: async () => hashes },
      isCertain,
    );
  t.equal(await compare(9, ['aa', 'aa', 'aa', 'ff']), undefined);
  t.match(await compare(9, ['aa', 'bb', 'bb']), /^Orderer 5 .*another block 4/);
  t.match(await compare(4, []), /up to 4, .* up to 3/);
  t.equal(await compare(900, [], false), undefined, 'they have pruned it, and it will catch up');
  await t.rejects(compare(0, []), { kind: 'unreachable', message: /could not be compared/ });
});

t.test('new orderer: with another chain in one channel, it is listed in none', async (t) => {
  let nowMs = 0;
  t.capture(performance, 'now', () => (nowMs += 6_000));
  const changes: string[] = [];
  const channel = (name: string | undefined, hash: string) => ({
    name,
    check: async () => {},
    change: async () => void changes.push(`config of ${name}`),
    fetchHeight: async () => 5,
    fetchHashes: async () => [hash, hash, hash],
  });
  const admission = admitOrderer({
    id: 5,
    channels: [channel('trade', 'bb'), channel(undefined, 'aa')],
    prepare: async () => ({ member: {} }),
    start: async () => {},
    fetchState: async () => ({ state: 'not ready', why: '', height: 5 }),
    fetchTip: async () => ({ height: 5, tip: 'aa' }),
    setAside: async () => describeSetAside(5, 'orderer5', false),
    record: async () => void changes.push('files'),
  });
  await t.rejects(admission, {
    kind: 'unverified',
    message: /^Channel "trade": Orderer 5 .*another block 4.*Stop orderer 5.*keep its folder/,
  });
  t.strictSame(changes, []);
});
