/** Which credentials a command chooses for which URL. Nothing is connected to. */
import { join } from 'node:path';
import t from 'tap';
import { parseUrl } from '../../cli/client/connection.ts';
import {
  credentialsAt,
  noteAddresses,
  useCredentials,
  useOrdererKey,
} from '../../cli/client/credentials.ts';
import { urlsOf } from '../../cli/client/responders.ts';
import { provideKey } from '../../cli/machine/durable-files.ts';
import type { NextConfig } from '../../ledger/config/config.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { ConfigChain, delta } from '../ledger/consortium/config-chain.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const home = await makeTempFolder(t);
const [own, other] = ['https://a.invalid:8001', 'https://b.invalid:8001'];
Object.assign(process.env, { VERBATIM_HOME: home, VERBATIM_API: own, VERBATIM_TOKEN: 'secret' });
const hasToken = (url: string): boolean =>
  credentialsAt(url).some((each) => 'token' in each && each.token !== undefined);

t.test('credentials: a text token goes only to URLs that the user has named', async (t) => {
  useCredentials();
  const from = 'https://from.invalid';
  t.strictSame([own, other, from].map(hasToken), [true, false, false]);
  parseUrl(from);
  t.strictSame([own, other, from].map(hasToken), [true, false, true]);
  noteAddresses({ consenters: [], consortium: {} } as unknown as NextConfig);
  t.strictSame([own, other].map(hasToken), [true, false]);
  t.match(credentialsAt(other), [{ guard: Object }]);
});

t.test(
  "credentials: a member's server shows its orderer's key to all others, even to given ones",
  async (t) => {
    const id = publicKeyId((await provideKey(join(home, 'key.pem'))).publicKeyPem);
    process.env['VERBATIM_API'] = `${own},${other}`;
    useOrdererKey(join(home, 'key.pem'), own);
    t.strictSame([own, other, `${own}0`].map(hasToken), [true, false, false]);
    t.match(credentialsAt(other)[0], { identity: { id } });
    t.match(credentialsAt('https://c.invalid')[0], { identity: { id }, guard: Object });
  },
);

t.test('commands and gateways get no address of a member that is not a URL', async (t) => {
  const chain = ConfigChain.found();
  const addresses = { api: 'http://delta.1:8001', transport: 'delta.invalid:7001' };
  t.equal(chain.apply(chain.proposeOwn(delta, { addresses }), [delta]), 'applied');
  const counts = chain.config.consenters.map((each) => urlsOf(each, [], chain.config, own).length);
  t.strictSame(counts, [1, 1, 1, 0]);
});
