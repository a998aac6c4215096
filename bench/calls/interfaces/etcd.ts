/** The calls through etcd's client `etcd3`. That package is installed only for development. */
import { Etcd3, Range as KeyRange } from 'etcd3';
import type { Calls, EtcdPlace, Stored } from './calls.ts';
import { check, checkData, dataOf, keyPrefix, Tally } from './events.ts';

/** etcd's default limit for the operations of a transaction. */
const putsMax = 128;
const pageLength = 1000;

export function openEtcd({ ports }: EtcdPlace): Calls {
  const client = new Etcd3({
    hosts: ports.map((port) => `127.0.0.1:${port}`),
    // A watch sends up to 1,000 revisions in one message.
    grpcOptions: { 'grpc.max_receive_message_length': -1 },
  });
  return {
    async write(event) {
      const { header } = await client.put(event.key).value(dataOf(event));
      check(Number(header.revision) > 1, header);
    },
    async writeList(events) {
      const stored: Stored[] = [];
      while (stored.length < events.length) {
        const part = events.slice(stored.length, stored.length + putsMax);
        const success = part.map((event) => ({
          request_put: { key: Buffer.from(event.key), value: Buffer.from(dataOf(event)) },
        }));
        const { header, responses } = await client.kv.txn({ success });
        check(responses.length === part.length, responses);
        stored.push(...part.map(() => ({ block: Number(header.revision) })));
      }
      return stored;
    },
    // Reads are linearizable by default.
    lookUp: async (event) => checkData(await client.get(event.key).string(), event),
    async follow(range) {
      const tally = new Tally(range);
      const revision = `${range.from ?? 1}`;
      const watcher = client.watch().prefix(keyPrefix).startRevision(revision).watcher();
      await new Promise<void>((resolve, reject) => {
        watcher.on('error', reject).on('put', ({ value }) => {
          tally.add(value.toString());
          if (tally.isComplete) resolve();
        });
      });
      await watcher.cancel();
    },
    async readPages(range) {
      const tally = new Tally(range);
      const { start, end } = KeyRange.prefix(keyPrefix);
      for (let key = start, hasMore = true; hasMore;) {
        const { kvs, more } = await client.kv.range({ key, range_end: end, limit: pageLength });
        for (const { value } of kvs) tally.add(value.toString());
        [key, hasMore] = [Buffer.concat([kvs.at(-1)!.key, Buffer.of(0)]), more];
      }
      tally.checkComplete();
    },
    async status() {
      const status = await client.maintenance.status();
      check(status.leader !== '0', status);
    },
    close: () => client.close(),
  };
}
