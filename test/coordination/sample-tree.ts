/** Nodes of every kind, for a ZooKeeper that is imported. The test vectors have them, too. */
import { digestOf } from '../../coordination/gateway/identities.ts';
import { codes, opcodes, openAcl } from '../../coordination/wire/protocol.ts';
import { bodyOf, describeRequest, type Request, request } from './comparison/request.ts';
import { RawClient } from './raw-client.ts';

export const sampleTtlMs = 2 ** 39 + 5;

const acl = [
  { permissions: 31, scheme: 'digest', id: digestOf(Buffer.from('ann:one')) },
  { permissions: 1, scheme: 'ip', id: '10.0.0.0/8' },
];

const create = (path: string, data: string | null, flags = 0): Request =>
  request(opcodes.create, path, data, openAcl, flags);

const writes: readonly Request[] = [
  create('/app', 'one'),
  request(opcodes.setData, '/app', 'two', 0),
  create('/app/null', null),
  create('/app/empty', ''),
  create('/app/größe €', 'ü\0'),
  create('/queue', ''),
  ...['a', 'b', 'c'].map((data) => create('/queue/item-', data, 2)),
  request(opcodes.delete, '/queue/item-0000000001', -1),
  create('/members', ''),
  create('/members/ephemeral', 'here', 1),
  request(opcodes.createContainer, '/container', '', openAcl, 4),
  create('/container/child', ''),
  request(opcodes.createTtl, '/ttl', '', openAcl, 5, { long: sampleTtlMs }),
  create('/secret', 'hidden'),
  request(opcodes.setAcl, '/secret', acl, 0),
  create('/zookeeper/quota/queue', ''),
  create('/zookeeper/quota/queue/zookeeper_limits', 'count=-1,bytes=-1=;countHardLimit=4'),
  create('/zookeeper/quota/queue/zookeeper_stats', 'count=0,bytes=0'),
];

/** The session stays open, with its ephemeral node. */
export async function writeSampleTree(port: number): Promise<void> {
  const client = await RawClient.connect(port);
  try {
    for (const write of writes) {
      const { code } = await client.request(write.opcode, bodyOf(write));
      if (code !== codes.ok) throw new Error(`${describeRequest(write)} failed: code ${code}`);
    }
  } finally {
    client.socket.destroy();
  }
}
