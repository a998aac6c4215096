/** ACL entries that match other IDs than their own: for the SASL user `super`, and ranges of IPv6. */
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { findZooKeeper, startZooKeeper } from '../../bench/coordination/zookeeper.ts';
import { logIn } from '../../coordination/sasl/digest-md5.ts';
import { isInIpv6Range, parseIpv6Range } from '../../coordination/state/ipv6.ts';
import {
  type AclEntry,
  codes,
  opcodes,
  readAcl,
  writeAcl,
} from '../../coordination/wire/protocol.ts';
import { JuteReader } from '../../ledger/coordination/jute.ts';
import { referenceProperties, serverScript, skipReason } from './installed-zookeeper.ts';
import { jute, RawClient } from './raw-client.ts';
import { connectClient, startGateway } from './service.ts';

const sasl = { passwordOf: (user: string) => `${user}-secret` };
const as = (user: string) => ({ sasl: { user, password: sasl.passwordOf(user) } });
const aclOf = (scheme: string, id: string, permissions = 31) => [{ permissions, scheme, id }];

async function connectAs(port: number, user: string): Promise<RawClient> {
  const client = await RawClient.connect(port);
  const login = logIn(as(user).sasl);
  let step = login.next();
  while (!step.done) {
    const { body } = await client.request(opcodes.sasl, jute().buffer(step.value));
    step = login.next(new JuteReader(body).buffer());
  }
  if (step.value !== undefined) throw new Error(step.value);
  return client;
}

/** For each ACL: whether `super` may read, write and create a child. Then the ACL of its own node. */
async function rightsOfSuper(port: number) {
  const [owner, client] = [await connectAs(port, 'kafka'), await connectAs(port, 'super')];
  const create = (by: RawClient, path: string, acl: readonly AclEntry[]) =>
    by.request(opcodes.create, writeAcl(jute().text(path).text(''), acl).int(0));
  const acls = {
    own: aclOf('auth', ''),
    unknown: aclOf('sasl', 'nobody'),
    readOnly: aclOf('sasl', 'solr', 1),
    digest: aclOf('digest', 'ann:x'),
  };
  const rights: Record<string, unknown> = {};
  for (const [name, acl] of Object.entries(acls)) {
    await create(owner, `/${name}`, acl);
    const replies = [
      await client.request(opcodes.getData, jute().text(`/${name}`).bool(false)),
      await client.request(opcodes.setData, jute().text(`/${name}`).text('1').int(-1)),
      await create(client, `/${name}/child`, aclOf('auth', '')),
    ];
    rights[name] = replies.map(({ code }) => code);
  }
  const { body } = await client.request(opcodes.getAcl, jute().text('/own/child'));
  for (const each of [owner, client]) each.socket.destroy();
  return { ...rights, created: readAcl(new JuteReader(body)) };
}

const { ok, noAuth } = codes;
const expectedRights = {
  own: [ok, ok, ok],
  unknown: [ok, ok, ok],
  readOnly: [ok, noAuth, noAuth],
  digest: [noAuth, noAuth, noAuth],
  created: aclOf('sasl', 'super'),
};

t.test('super: has the permissions of each entry of the scheme sasl, and no others', async (t) => {
  const { port } = await startGateway(t, undefined, { sasl });
  t.strictSame(await rightsOfSuper(port), expectedRights);
});

t.test('super: has the same in ZooKeeper', { skip: skipReason(serverScript) }, async (t) => {
  const users = 'user_kafka="kafka-secret" user_super="super-secret"';
  const jaas = `Server { org.apache.zookeeper.server.auth.DigestLoginModule required ${users}; };`;
  const file = join(t.testdir({ jaas }), 'jaas');
  const servers = await startZooKeeper(await findZooKeeper('ZooKeeper', serverScript), {
    servers: 1,
    settings: { forceSync: 'no', preAllocSize: '8' },
    properties: { ...referenceProperties, 'java.security.auth.login.config': file },
  });
  t.teardown(() => servers.close());
  t.strictSame(await rightsOfSuper(servers.ports[0]!), expectedRights);
});

t.test('super: writes below nodes that are not created yet, up to the limit', async (t) => {
  const gateway = await startGateway(t, undefined, { sasl });
  const client = await connectClient(t, [gateway], as('super'));
  await Promise.all([client.create('/a', '', { acl: aclOf('sasl', 'a') }), client.create('/a/b')]);
  await client.transaction([{ create: '/c', acl: aclOf('sasl', 'c') }, { create: '/c/d' }]);
  const paths = Array.from({ length: 40 }, (_, index) => `/${index}`);
  for (const path of paths) await client.create(path, '', { acl: aclOf('sasl', path) });
  for (const path of paths.slice(0, 27)) await client.set(path, '1');
  await t.rejects(client.set('/27', '1'), { code: 'no-auth' });
  t.match(gateway.logged.at(-1), { limit: 'borrowed_identities' });
  await t.resolves(client.get('/39'), 'reads have no limit');
  await t.resolves((await connectClient(t, [gateway], as('super'))).set('/27', '1'));
});

t.test('ipv6: a range has the addresses with its leading bits', async (t) => {
  const inside = ['2001:DB8:0:0:0:0:0:81', '2001:db8::/32', '2001:db8::80/121', '::/0'];
  const outside = ['2001:db8::', '2001:db9::/32', '2001:db8::/121', '::/3', '0.0.0.0/0'];
  for (const range of [...inside, ...outside])
    t.equal(isInIpv6Range('2001:db8::81%eth0', range), inside.includes(range), range);
  const invalid = [':', ':::', '1::2::3', '::1/129', '::1/', '12345::', '1:2:3:4:5:6:7', '::g'];
  for (const text of [...invalid, '1:2:3:4::5:6:7:8', '::ffff:1.2.3.4'])
    t.equal(parseIpv6Range(text), undefined, text);
});

t.test('ipv6: an ACL admits only its range', async (t) => {
  const gateway = await startGateway(t);
  const other = await connectClient(t, [gateway]);
  const ranges = { '/one': '::1', '/near': '::/64', '/far': '2001:db8::/32' };
  for (const [path, id] of Object.entries(ranges)) {
    const acl = [...aclOf('ip', id), ...aclOf('ip', '127.0.0.1', 1)];
    await other.create(path, '', { acl });
    t.strictSame(await other.getAcl(path), acl);
    await t.rejects(other.set(path, '1'), { code: 'no-auth' });
  }
  await t.rejects(other.create('/x', '', { acl: aclOf('ip', '::1/129') }), { code: 'invalid-acl' });
  // Containers often have no IPv6.
  if (!networkInterfaces()['lo']?.some(({ address }) => address === '::1')) return;
  const { port } = await startGateway(t, gateway.chain, { listen: { host: '::1', port: 0 } });
  const client = await connectClient(t, [{ address: `[::1]:${port}` }]);
  for (const path of ['/one', '/near']) {
    await t.resolves(client.get(path));
    await t.resolves(client.set(path, '1'));
  }
  await t.rejects(client.get('/far'), { code: 'no-auth' });
  await t.rejects(client.set('/far', '1'), { code: 'no-auth' });
  const creating = client.create('/own', '', { acl: aclOf('auth', '') });
  await t.rejects(creating, { code: 'invalid-acl' }, 'an address is no proven identity');
});
