/** Random writes of every kind for a ZooKeeper that is imported, and the tree that they result in. */
import { digestOf } from '../../coordination/gateway/identities.ts';
import { childPath, configPath } from '../../coordination/wire/paths.ts';
import {
  type AclEntry,
  opcodes,
  openAcl,
  readAcl,
  readStat,
  type Stat,
  xids,
} from '../../coordination/wire/protocol.ts';
import { JuteReader, readText } from '../../ledger/coordination/jute.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import { bodyOf, type Request, request, withParts } from './comparison/request.ts';
import { jute, RawClient } from './raw-client.ts';

const requestsAtOnce = 50;

export async function connectAsSuper(port: number): Promise<RawClient> {
  const client = await RawClient.connect(port);
  await client.request(opcodes.auth, jute().int(0).text('digest').text('super:test'), xids.auth);
  return client;
}

/** `hasExtendedKinds`: with containers and TTLs, which ZooKeeper 3.4 does not know. */
function randomWrite(random: SeededRandom, hasExtendedKinds: boolean, isPart = false): Request {
  const names = Array.from({ length: 1 + random.below(3) }, () => random.pick([...'abcdeü']));
  const path = `/${names.join('/')}`;
  const data = random.chance(0.1) ? null : 'x'.repeat(random.below(40));
  // New lists all the time: ZooKeeper writes its table of lists before the nodes of a snapshot.
  const digest = { scheme: 'digest', id: digestOf(Buffer.from(`user${random.below(1e6)}:secret`)) };
  const acl = random.chance(0.2) ? [...openAcl, { permissions: 1, ...digest }] : openAcl;
  const create = (flags: number) => request(opcodes.create, path, data, acl, flags);
  const kinds = [
    () => create(0),
    () => create(random.pick([0, 1, 2, 3])),
    () => request(opcodes.delete, path, -1),
    () => request(opcodes.delete, path, -1),
    () => request(opcodes.setData, path, data, -1),
  ];
  if (hasExtendedKinds)
    kinds.push(() =>
      random.pick([
        request(opcodes.create2, path, data, acl, 0),
        request(opcodes.createContainer, path, data, acl, 4),
        request(opcodes.createTtl, path, data, acl, 5, { long: 2 ** 39 }),
      ]),
    );
  if (isPart) return random.pick([...kinds, () => request(opcodes.check, path, -1)])();
  const part = () => randomWrite(random, hasExtendedKinds, true);
  const multi = () => withParts(opcodes.multi, [part(), part()]);
  return random.pick([...kinds, multi, multi, () => request(opcodes.setAcl, path, acl, -1)])();
}

/** Each round has a session of its own, whose end deletes its ephemeral nodes. */
export async function writeRandomly(
  port: number,
  random: SeededRandom,
  rounds: number,
  hasExtendedKinds = true,
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    const client = await RawClient.connect(port);
    const writes = Array.from({ length: requestsAtOnce }, () =>
      randomWrite(random, hasExtendedKinds),
    );
    for (const write of writes) client.send(write.opcode, bodyOf(write));
    for (const _ of writes) await client.reply();
    await client.request(opcodes.closeSession);
    client.socket.destroy();
  }
}

export type ReadNode = Stat & { readonly data: string | null; readonly acl: AclEntry[] };

/** All nodes but the one that names the servers, by path. */
export async function readTree(port: number): Promise<Record<string, ReadNode>> {
  const client = await connectAsSuper(port);
  await client.request(opcodes.sync, jute().text('/'));
  const next = async (): Promise<JuteReader> => new JuteReader((await client.reply()).body);
  const nodes: Record<string, ReadNode> = {};
  for (let paths = ['/']; paths.length > 0;) {
    const batch = paths.splice(0, requestsAtOnce).filter((path) => path !== configPath);
    for (const path of batch) {
      client.send(opcodes.getData, jute().text(path).bool(false));
      client.send(opcodes.getAcl, jute().text(path));
      client.send(opcodes.getChildren, jute().text(path).bool(false));
    }
    for (const path of batch) {
      const reply = await next();
      nodes[path] = { data: reply.blob(), ...readStat(reply), acl: readAcl(await next()) };
      for (const name of (await next()).list(readText)) paths.push(childPath(path, name));
    }
  }
  await client.request(opcodes.closeSession);
  client.socket.destroy();
  return nodes;
}
