/** The registered memory of a channel with many peers. */
import t from 'tap';
import { consentersMax } from '../../ledger/config/membership.ts';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { registeredBytesOf, selectLinkSize } from '../../orderer/transport/memory-budget.ts';

const registersOf = (n: number): number => (2 + n) * defaultSettings.window;

t.test('memory budget: no number of orderers registers more than 512 MiB', async (t) => {
  const above = Array.from({ length: consentersMax }, (_, i) => i + 1).filter((n) => {
    const size = selectLinkSize(n - 1, registersOf(n));
    return (n - 1) * registeredBytesOf(size, registersOf(n)) > 512 << 20;
  });
  t.same(above, []);
});

t.test('memory budget: the sizes of protocol 6 do not change', async (t) => {
  const sizes = [4, 22, 23, 38, 39, 64].map((n) => selectLinkSize(n - 1, registersOf(n)));
  t.same(
    sizes.map(({ halvings }) => halvings),
    [0, 0, 1, 1, 2, 2],
  );
  t.same(
    sizes.map(({ rendezvousBytes }) => rendezvousBytes >> 10),
    [2048, 2048, 1024, 1024, 256, 256],
  );
});
