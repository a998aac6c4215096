/** The guard for addresses from the chain. Its resolver is a table, and nothing is connected to. */
import { isIP } from 'node:net';
import t from 'tap';
import { AddressGuard } from '../../base/address-guard.ts';
import { ListedAddresses } from '../../orderer/transport/listed-addresses.ts';

const loopback = ['127.0.0.1', '127.9.9.9', '::1', '0:0::0:1', '::ffff:127.0.0.1', '::ffff:7f00:1'];
const unspecified = ['0.0.0.0', '::', '::ffff:0.0.0.0'];
const linkLocal = ['169.254.7.7', 'fe80::7', 'FEBF::7%eth0', '::ffff:169.254.7.7'];
const others = ['192.0.2.1', '10.0.0.1', '2001:db8::1'];
const table: Record<string, string[]> = {
  'own.invalid': ['127.0.1.1'],
  'local.invalid': [...loopback, ...unspecified, ...linkLocal],
  'mixed.invalid': ['127.0.0.1', '2001:db8::1'],
  '2130706433': ['127.0.0.1'],
};
const guardOf = (own: string) =>
  new AddressGuard(own, async (name) =>
    table[name]!.map((address) => ({ address, family: isIP(address) })),
  );

t.test('address guard: allows a local address only if the own one is of that kind', async (t) => {
  const allowedBy = (own: string) =>
    [...table['local.invalid']!, ...others].filter((each) => !guardOf(own).check(each));
  for (const own of ['192.0.2.2', 'own.invalid', '0.0.0.0', '::', ''])
    t.strictSame(allowedBy(own), others, own);
  for (const own of ['127.0.0.2', 'localhost', '::1'])
    t.strictSame(allowedBy(own), [...loopback, ...unspecified, ...others], own);
  t.strictSame(allowedBy('fe80::2'), [...linkLocal, ...others]);
});

t.test('transport: gets only the allowed IP addresses of what the config lists', async (t) => {
  const reasons: unknown[] = [];
  const listed = new ListedAddresses(
    guardOf('own.invalid'),
    (entry) => void reasons.push(entry['why']),
  );
  const hosts = ['192.0.2.1', '[::1]', 'local.invalid', '2130706433', 'mixed.invalid'];
  const resolve = () => hosts.map((host, id) => listed.resolve(id, `${host}:7001`));
  t.strictSame(resolve(), [['192.0.2.1:7001'], [], [], [], []]);
  await new Promise(setImmediate);
  t.strictSame(resolve(), [['192.0.2.1:7001'], [], [], [], ['[2001:db8::1]:7001']]);
  t.match(reasons, [/::1 is loopback/, /local.invalid is loopback/, /2130706433 is loopback/]);
  t.strictSame(listed.resolve(0, '0.0.0.0:7001'), [], 'after a move');
});

t.test('address guard: a silent name server holds one lookup for each name', async (t) => {
  let lookups = 0;
  const fail = async (): Promise<never> => {
    lookups++;
    throw new Error('no answer');
  };
  const resolve = () => new AddressGuard('own.invalid', fail).resolve('slow.invalid');
  for (const round of [1, 2]) {
    await Promise.allSettled([resolve(), resolve(), resolve()]);
    t.equal(lookups, round);
  }
});
