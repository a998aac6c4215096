/** Imports the folders of a real ensemble of ZooKeeper, which wrote its snapshots under writes. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { findZooKeeper, startZooKeeper } from '../../bench/coordination/zookeeper.ts';
import { importZooKeeper } from '../../coordination/import/import.ts';
import { readZooKeeper } from '../../coordination/import/read-folder.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { until } from '../support/until.ts';
import { readTree, writeRandomly } from './ensemble-writes.ts';
import {
  referenceProperties,
  serverScript,
  skipReason,
  superDigest,
} from './installed-zookeeper.ts';
import { MemoryChain } from './memory-chain.ts';
import { writeSampleTree } from './sample-tree.ts';
import { startGateway } from './service.ts';

t.test(
  'import: the leader and each follower give the whole tree, from any of their snapshots',
  { skip: skipReason(serverScript) },
  async (t) => {
    const zookeeper = await startZooKeeper(await findZooKeeper('ZooKeeper', serverScript), {
      servers: 3,
      settings: { forceSync: 'no', preAllocSize: '8', snapCount: '400' },
      properties: { ...referenceProperties, 'zookeeper.snapshot.compression.method': 'gz' },
    });
    t.teardown(() => zookeeper.close());
    const { ports, dataFolders } = zookeeper;
    await writeSampleTree(ports[0]!);
    await Promise.all(
      ports.map((port, id) => writeRandomly(port, new SeededRandom(1n, `${id}`), 10)),
    );
    const before = await readTree(ports[0]!);
    const { '/members/ephemeral': _, ...expected } = before;
    // The ephemeral node counts as deleted.
    expected['/members'] = { ...before['/members']!, cversion: 2, numChildren: 0 };
    const zxid = Math.max(...Object.values(before).flatMap(({ mzxid, pzxid }) => [mzxid, pzxid]));
    for (const folder of dataFolders) {
      await until(async () => (await readZooKeeper(folder)).zxid > zxid);
      const source = await readZooKeeper(folder);
      t.hasStrict(source, { ephemeralCount: 1, isVerified: true, defect: undefined });
      const chain = new MemoryChain();
      const { credentials } = chain;
      await importZooKeeper(source, { credentials, orderers: [chain.connect()], log: () => {} });
      const gateway = await startGateway(t, chain, { superDigest });
      t.strictSame(await readTree(gateway.port), expected);
      const names = readdirSync(join(folder, 'version-2')).filter((name) => name.endsWith('.gz'));
      const older = names.filter((name) => !source.file!.endsWith(name));
      const differing: string[] = [];
      for (const name of older) {
        const file = join(folder, 'version-2', name);
        // The newest one may be unfinished.
        const other = await readZooKeeper(file).catch(() => undefined);
        if (other && !isDeepStrictEqual([other.isVerified, other.defect], [true, undefined]))
          differing.push(name);
      }
      t.ok(older.length > 0);
      t.strictSame(differing, []);
    }
  },
);
