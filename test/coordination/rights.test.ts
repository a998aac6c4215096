/** Each operation of the coordination service needs its permission. */
import t from 'tap';
import type { CoordinationClient } from '../../coordination/client/client.ts';
import { digestOf } from '../../coordination/gateway/identities.ts';
import { opcodes, permissions } from '../../coordination/wire/protocol.ts';
import { jute, RawClient } from './raw-client.ts';
import { connectClient, startGateway } from './service.ts';

const gateway = await startGateway(t);
const owner = await connectClient(t, [gateway], { credentials: ['ann:password'] });
const stranger = await connectClient(t, [gateway]);
const ownerEntry = { scheme: 'digest', id: digestOf(Buffer.from('ann:password')), permissions: 31 };

/** The owner has all permissions, and every other client has these. */
const aclWith = (granted: number) => [
  ownerEntry,
  { scheme: 'world', id: 'anyone', permissions: granted },
];

type Call = (client: CoordinationClient, path: string) => Promise<unknown>;
const operations: readonly (readonly [string, keyof typeof permissions, Call])[] = [
  ['get', 'read', (client, path) => client.get(path)],
  ['children', 'read', (client, path) => client.children(path)],
  ['check', 'read', (client, path) => client.transaction([{ check: path }])],
  ['set', 'write', (client, path) => client.set(path, '1')],
  ['add', 'read', (client, path) => client.add(path)],
  ['add', 'write', (client, path) => client.add(path)],
  ['create', 'create', (client, path) => client.create(`${path}/new`)],
  ['delete', 'delete', (client, path) => client.delete(`${path}/child`)],
  ['setAcl', 'admin', (client, path) => client.setAcl(path, aclWith(permissions.all))],
];

for (const [name, permission, call] of operations) {
  t.test(`rights: ${name} needs the permission ${permission}`, async (t) => {
    const path = `/${name}-${permission}`;
    await owner.create(path, '0', { acl: aclWith(permissions.all & ~permissions[permission]) });
    await owner.create(`${path}/child`);
    await t.rejects(call(stranger, path), { code: 'no-auth' });
    await t.resolves(call(owner, path));
  });
}

t.test('rights: an ACL of the scheme ip admits only its range', async (t) => {
  const aclOf = (id: string) => [{ scheme: 'ip', id, permissions: permissions.all }];
  await owner.create('/near', '', { acl: aclOf('127.0.0.0/8') });
  await owner.create('/far', '', { acl: aclOf('126.0.0.0/8') });
  await t.resolves(stranger.set('/near', '1'));
  await t.rejects(stranger.set('/far', '1'), { code: 'no-auth' });
});

t.test('rights: the hashes in an ACL are shown only with the permission admin', async (t) => {
  await owner.create('/masked', '', { acl: aclWith(permissions.read) });
  t.equal((await owner.getAcl('/masked'))[0]?.id, ownerEntry.id);
  t.equal((await stranger.getAcl('/masked'))[0]?.id, 'ann:x');
});

t.test('rights: the list of sessions hides nodes whose parent may not be read', async (t) => {
  await owner.create('/hidden', '', { acl: [ownerEntry] });
  await owner.create('/hidden/lock', '', { ephemeral: true });
  const listedBy = async (client: CoordinationClient) =>
    (await client.sessions()).flatMap(({ ephemerals }) => ephemerals);
  t.strictSame(await listedBy(owner), ['/hidden/lock']);
  t.strictSame(await listedBy(stranger), []);
});

t.test('rights: a lasting watch reports no change of a node that may not be read', async (t) => {
  const watcher = await RawClient.connect(gateway.port);
  const recursive = 1;
  await watcher.request(opcodes.addWatch, jute().text('/').int(recursive));
  await owner.create('/secret', '', { acl: [ownerEntry] });
  await owner.create('/open');
  // The events of earlier writes come before this reply.
  await watcher.request(opcodes.exists, jute().text('/open').bool(false));
  t.equal(watcher.events.length, 1);
});
