import t from 'tap';
import { isLinearizable, type RegisterCall } from './linearizability.ts';

const write = (
  calledAt: number,
  returnedAt: number,
  data: string,
  version: number,
  expected = -1,
) => ({ kind: 'write', calledAt, returnedAt, data, version, expected }) as const;
const read = (calledAt: number, returnedAt: number, data: string, version: number) =>
  ({ kind: 'read', calledAt, returnedAt, data, version }) as const;
const check = (...history: RegisterCall[]) => isLinearizable(history, { data: '', version: 0 });

t.test(
  'checker: accepts overlapping calls in any order, and finds each kind of anomaly',
  async (t) => {
    t.ok(check(write(0, 9, 'a', 2), write(1, 2, 'b', 1), read(3, 4, 'b', 1), read(5, 6, 'a', 2)));
    t.ok(check(write(0, 3, 'a', -1, 0), write(1, 2, 'b', 1, 0)));
    t.notOk(check(write(0, 1, 'a', 1), read(2, 3, '', 0)), 'a stale read');
    t.notOk(check(read(0, 1, 'a', 1), write(2, 3, 'a', 1)), 'a read from the future');
    t.notOk(
      check(write(0, 9, 'a', 1), read(1, 2, 'a', 1), read(3, 4, '', 0)),
      'reads that go back',
    );
    t.notOk(check(write(0, 1, 'a', 1), write(2, 3, 'b', 1)), 'a lost write');
    t.notOk(check(write(0, 1, 'a', 2)), 'a write that took effect twice');
    t.notOk(check(write(0, 3, 'a', 1, 0), write(1, 2, 'b', 2, 0)), 'two winners of one version');
  },
);
