import t from 'tap';
import { ByteBudget } from '../../base/limits/byte-budget.ts';

t.test('byte budget: evicts the oldest owners', async (t) => {
  const evicted: string[] = [];
  const budget = new ByteBudget<string>(100, (owner) => evicted.push(owner));
  for (const owner of ['a', 'b', 'c']) budget.set(owner, 30);
  budget.set('c', 40);
  t.same(evicted, []);
  budget.set('d', 35);
  t.same(evicted, ['a', 'b']);
  budget.delete('c');
  budget.delete('c');
  budget.set('e', 65);
  t.same(evicted, ['a', 'b'], 'a deleted owner holds nothing');
  budget.set('d', 36);
  t.same(evicted, ['a', 'b', 'd'], 'a new size keeps the age');
});
