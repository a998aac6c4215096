/** The files of a ZooKeeper that is imported: snapshots, also in Snappy, and transaction logs. */
import { strict as assert } from 'node:assert';
import { Replay } from '../../../coordination/import/replay.ts';
import { SourceTree } from '../../../coordination/import/source-tree.ts';
import {
  isSnappy,
  parseSnapshot,
  uncompressSnappy,
} from '../../../coordination/import/zookeeper-snapshot.ts';
import { parseTransaction } from '../../../coordination/import/zookeeper-transactions.ts';
import { opcodes, openAcl } from '../../../coordination/wire/protocol.ts';
import { request } from '../../coordination/comparison/request.ts';
import { jute } from '../../coordination/raw-client.ts';
import * as files from '../../coordination/zookeeper-files.ts';
import { anyCount, repeated } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Target } from '../target.ts';

const bytesMax = 16_384;

function anyLog(random: SeededRandom): Buffer {
  const transactions = [
    () => request(opcodes.create, `/${random.below(99)}`, 'a', openAcl, random.chance(0.5), 1),
    () => request(opcodes.closeSession, ['/1', '/2']),
    () => request(opcodes.multi, 2 ** 31 - 1, opcodes.delete, '\0\0\0\x02/1'),
  ];
  const count = anyCount(random, 200);
  return files.logOf(
    ...Array.from({ length: count }, (_, at) =>
      files.recordOf(at + 1, random.pick(transactions)()),
    ),
  );
}

/** Headers of records whose ends are far away, and have the right mark. */
const falseRecords = (random: SeededRandom): Buffer =>
  files.logOf(
    repeated(
      random,
      jute().long(1).int(4_096).text('BBBBBBBB').rawBlob('BBBBBBBB').finish(),
      bytesMax,
    ),
  );

export const target: Target = {
  generate: (random) =>
    random.pick([
      () => files.snapshot,
      () => files.snappySnapshot,
      () =>
        Buffer.concat([
          files.snapshot.subarray(0, 16),
          repeated(random, random.bytes(4), bytesMax),
        ]),
      () => files.log,
      () => anyLog(random),
      () => anyLog(random).subarray(16 + 12),
      () => falseRecords(random),
    ])(),
  run(input) {
    const snapshot = parseSnapshot(input);
    const tree = typeof snapshot === 'string' ? SourceTree.initial() : snapshot.tree;
    const start = { zxid: 0, newestZxid: 0, digest: undefined, requiredZxids: [] };
    const replay = new Replay({ ...start, tree, isInitial: false });
    replay.applyLog('log', files.logFileOf(input));
    replay.conclude();
    assert(tree.nodes.size <= 4 + input.length / 16, 'a count allocates nothing');
    // Without the checksum, which hides most changes from the parser.
    assert((parseTransaction(input).writes?.length ?? 0) <= input.length / 4 + 1);
    if (isSnappy(input) && typeof snapshot !== 'string')
      assert(uncompressSnappy(input, 22 * input.length).length > 0);
  },
  stepsPerByteMax: 80,
  stepsFixedMax: 5_000,
};
