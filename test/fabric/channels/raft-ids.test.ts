import t from 'tap';
import { raftIds } from '../../../fabric/channels/raft-ids.ts';

const idsAfter = (...configs: readonly string[]): number[] =>
  raftIds(configs.map((names) => ({ consenters: [...names].map((identity) => ({ identity })) })));

t.test('Raft ids: a consenter keeps its number, and no number is used twice', async (t) => {
  t.strictSame(idsAfter('abc'), [1, 2, 3]);
  t.strictSame(idsAfter('abc', 'bc'), [2, 3]);
  t.strictSame(idsAfter('abc', 'bc', 'bca'), [2, 3, 4]);
  t.strictSame(idsAfter('abc', 'cba'), [3, 2, 1]);
});

t.test('Raft ids: a rotated certificate keeps the number', async (t) => {
  t.strictSame(idsAfter('abc', 'bcd'), [2, 3, 1]);
  t.strictSame(idsAfter('abc', 'abcd', 'bcd'), [2, 3, 4]);
});
