import t from 'tap';
import { map, oneOf, product, range, type Space, subsetsOf, union } from './space.ts';

const itemsOf = <T>(space: Space<T>, seed: number, length = space.size): T[] =>
  Array.from({ length }, (_, number) => space.at(number, seed));

const pairs = product(range(0, 6), union([range(0, 1), range(1, 9)]), (a, b) => `${a} ${b}`);
const space = union([pairs, oneOf([]), oneOf(['rare']), map(subsetsOf([1, 2, 3]), String)]);

t.test('space: each seed gives every item once, in an order of its own', async (t) => {
  const orders = [0, 1, 2, 2 ** 32 - 1].map((seed) => itemsOf(space, seed));
  t.equal(space.size, 6 * 9 + 1 + 7);
  for (const items of orders) t.equal(new Set(items).size, space.size);
  t.equal(new Set(orders.flat()).size, space.size);
  t.equal(new Set(orders.map(String)).size, orders.length);
  t.throws(() => space.at(space.size, 0), RangeError);
});

t.test('space: a small branch has its turn as soon as a large one', async (t) => {
  for (const seed of [0, 1, 2]) t.ok(itemsOf(space, seed, 3).includes('rare'));
});
