/** Runs the steps of `docs/zookeeper-migration.md` as they are printed, with real orderers. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import t from 'tap';
import { readTree } from '../coordination/ensemble-writes.ts';
import {
  serverScript,
  skipReason,
  startReference,
  superDigest,
} from '../coordination/installed-zookeeper.ts';
import { startNetwork } from '../coordination/processes.ts';
import { writeSampleTree } from '../coordination/sample-tree.ts';
import { commandLine } from '../networks/command-line.ts';
import { readShellBlocks } from '../networks/manual-pages.ts';

t.test(
  'manual: the steps that replace a ZooKeeper work as pasted',
  { skip: skipReason(serverScript) },
  async (t) => {
    const [service, zookeeper] = await Promise.all([startNetwork(t), startReference(t)]);
    const [port, folder] = [zookeeper.ports[0]!, zookeeper.dataFolders[0]!];
    await writeSampleTree(port);
    const before = await readTree(port);
    // The first block has the reader's own servers and folders.
    const [, ...steps] = readShellBlocks('docs/zookeeper-migration.md');
    const values = { SERVERS: `127.0.0.1:${port}`, DATA_DIR: folder, DATA_LOG_DIR: folder };
    const script = [
      `verbatim() { "${process.execPath}" "${commandLine}" "$@"; }`,
      ...steps.map((step) => step.script),
    ];
    const { stdout } = await promisify(execFile)('bash', ['-e', '-c', script.join('\n')], {
      env: { ...process.env, ...service.environment, ...values },
    });
    t.match(stdout, /--request-bytes +4194304.* 18 nodes/s);
    t.match(stdout, /Zxid: 0x\w+\nImported 18 nodes .* up to zxid 0x\w+\..*has the digest/s);
    const gateway = await service.startGateway(['--super-digest', superDigest]);
    const { '/members/ephemeral': _, '/members': __, ...expected } = before;
    t.hasStrict(await readTree(gateway.port), expected);
  },
);
