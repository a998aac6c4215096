/** `verbatim coordination import`: copies the nodes of a ZooKeeper into the service. */
import { importZooKeeper } from '../../coordination/import/import.ts';
import { ImportError, readZooKeeper } from '../../coordination/import/read-folder.ts';
import { Failure } from '../failure.ts';
import { exampleHelp } from '../output.ts';
import { type ChainFlags, chainCommand, followerOptions } from './chain-options.ts';

export const importCommand = chainCommand('import')
  .description('copy the nodes of a stopped ZooKeeper into a service that has none yet')
  .argument('<path>', 'the dataDir of a server, or one of its snapshots')
  .option('--logs <folder>', 'its dataLogDir, if that is another folder')
  .addHelpText('after', exampleHelp('verbatim coordination import /var/lib/zookeeper'))
  .action(async (path: string, flags: ChainFlags & { readonly logs?: string }) => {
    try {
      const source = await readZooKeeper(path, flags.logs);
      if (!source.hasLogs)
        console.error(
          'Warning: no transaction logs were found, so that later writes may be missing. --logs names their folder.',
        );
      const count = await importZooKeeper(
        source,
        followerOptions(flags, () => {}),
        (done, total) => {
          if (process.stderr.isTTY)
            process.stderr.write(done < total ? `\r${done} of ${total} nodes` : '\r\x1b[K');
        },
      );
      console.log(
        `Imported ${count} nodes from ${source.file}. Ephemeral nodes left out: ${source.ephemeralCount}.`,
      );
    } catch (error) {
      if (!(error instanceof ImportError)) throw error;
      throw new Failure('failed', `The import has failed: ${error.message}.`);
    }
  });
