/** `verbatim coordination import`: copies the nodes of a ZooKeeper into the service. */

import { Failure } from '../../base/failure.ts';
import { OperatorError } from '../../coordination/chain/operator-error.ts';
import { importZooKeeper } from '../../coordination/import/import.ts';
import { readZooKeeper, type ZooKeeperState } from '../../coordination/import/read-folder.ts';
import { formatId } from '../../coordination/wire/protocol.ts';
import { exampleHelp } from '../terminal/output.ts';
import { chainCommand, followerOptions } from './chain-options.ts';

function describeSource({ file, transactionCount, zxid }: ZooKeeperState): string {
  const logs = `${transactionCount} logged transactions`;
  return `${file === undefined ? logs : `${file} and ${logs}`}, up to zxid ${formatId(zxid)}`;
}

function showProgress(written: number, total: number): void {
  if (process.stderr.isTTY)
    process.stderr.write(written < total ? `\r${written} of ${total} nodes` : '\r\x1b[K');
}

export const importCommand = chainCommand('import')
  .description('copy the nodes of a stopped ZooKeeper into a service that has none yet')
  .argument('<path>', 'the dataDir of a server, or one of its snapshots')
  .option('--logs <folder>', 'its dataLogDir, if that is another folder')
  .option('--check', 'only check the files and the service, and write no nodes')
  .option('--force', 'also if transactions may be missing, or ACLs have unknown schemes')
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim coordination import /var/lib/zookeeper --check',
      'verbatim coordination import /var/lib/zookeeper --logs /var/lib/zookeeper-log',
    ),
  )
  .action(async (path, flags) => {
    try {
      const source = await readZooKeeper(path, flags.logs);
      const count = await importZooKeeper(source, await followerOptions(flags), {
        isForced: flags.force,
        isCheckOnly: flags.check,
        onWarning: (text) => console.error(`Warning: ${text}.`),
        onProgress: showProgress,
      });
      const verb = flags.check ? 'Can import' : 'Imported';
      console.log(
        `${verb} ${count} nodes from ${describeSource(source)}. Ephemeral nodes left out: ${source.ephemeralCount}.`,
      );
      if (source.isVerified) console.log('The tree has the digest that ZooKeeper recorded for it.');
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error;
      throw new Failure('failed', `The import has failed: ${error.message}.`);
    }
  });
