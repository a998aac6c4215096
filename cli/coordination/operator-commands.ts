/** `verbatim coordination limits | snapshot | import`: the commands of an operator, which work on the chain without a gateway. */
import { InvalidArgumentError, Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { changeLimits } from '../../coordination/chain/change-limits.ts';
import { installEmptyTree, installSnapshot } from '../../coordination/chain/install-snapshot.ts';
import { OperatorError } from '../../coordination/chain/operator-error.ts';
import { importZooKeeper } from '../../coordination/import/import.ts';
import { readZooKeeper, type ZooKeeperState } from '../../coordination/import/read-folder.ts';
import {
  defaultLimits,
  highestLimits,
  type Limits,
  limitNames,
} from '../../coordination/state/limits.ts';
import { formatId } from '../../coordination/wire/protocol.ts';
import { integerParser, printJson, printTable } from '../terminal/output.ts';
import { type ChainFlags, chainCommand, followerOptions } from './chain-options.ts';

/** Returns a handler that turns an `OperatorError` into a Failure, whose message begins with `problem`. */
const explainAs =
  (kind: Failure['kind'], problem: string) =>
  (error: unknown): never => {
    throw error instanceof OperatorError
      ? new Failure(kind, `${problem}: ${error.message}.`)
      : error;
  };

/** Commander makes the name of each limit of its flag. */
const options: Readonly<Record<keyof Limits, readonly [flag: string, description: string]>> = {
  requestBytes: ['--request-bytes', 'size of a request, as jute.maxbuffer'],
  treeBytes: ['--tree-bytes', 'size of all nodes'],
  sessions: ['--sessions', 'sessions at a time'],
  ephemeralsPerSession: ['--ephemerals-per-session', 'ephemeral nodes of one session'],
};

type LimitsFlags = ChainFlags & Partial<Limits> & { readonly json?: boolean };

async function runLimits(flags: LimitsFlags): Promise<void> {
  const given = limitNames.filter((name) => flags[name] !== undefined);
  const changes = Object.fromEntries(given.map((name) => [name, flags[name]]));
  const limits = await changeLimits(await followerOptions(flags), changes).catch(
    explainAs('failed', `The limits cannot be ${given.length > 0 ? 'changed' : 'read'}`),
  );
  if (flags.json) printJson(limits);
  else printTable(limitNames.map((name) => ({ limit: options[name][0], value: limits[name] })));
}

const limitsCommand = chainCommand(
  'limits',
  'show the limits of the service, or change them for all gateways at once',
  'verbatim coordination limits --request-bytes 8388608',
)
  .option('--json', 'print JSON')
  .action(runLimits);

for (const name of limitNames) {
  const [[flag, description], min, max] = [options[name], defaultLimits[name], highestLimits[name]];
  limitsCommand.option(
    `${flag} <number>`,
    `${description}: ${min} (at first) to ${max}`,
    integerParser(min, max),
  );
}

function parseDigest(text: string): string {
  if (/^[\da-f]{64}$/i.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError('It must have 64 hexadecimal digits.');
}

const snapshotCommand = chainCommand(
  'snapshot',
  "check a snapshot of another gateway, and put it into this gateway's folder",
  'verbatim coordination snapshot copied.snapshot --snapshots /var/lib/verbatim-gateway',
)
  .argument('[file]', 'a copy of the newest file in the snapshot folder of a running gateway')
  .option(
    '--digest <hex>',
    'require this digest, which gateways log and answer to the word `hash`',
    parseDigest,
  )
  .option(
    '--accept-loss',
    'if the blocks after the file are pruned and no gateway has the tree: go on without their writes',
  )
  .addOption(
    new Option(
      '--empty',
      'if the channel was pruned before it had a tree: begin with an empty one',
    ).conflicts(['digest', 'acceptLoss']),
  )
  .action(async (source, flags) => {
    if ((source === undefined) !== (flags.empty === true))
      throw new Failure('usage', 'Name either the file of a snapshot, or --empty.');
    const options = await followerOptions(flags);
    const installing =
      source === undefined ? installEmptyTree(options) : installSnapshot(source, options, flags);
    const { file, appliedChain, digest, skippedFrom } = await installing
      .catch(explainAs('unverified', 'The snapshot was not installed'))
      .finally(() => {
        for (const orderer of options.orderers) orderer.close();
      });
    const { state, head } = appliedChain;
    console.log(
      `Installed ${file}: ${state.tree.size} nodes, ${head.height} blocks, digest ${digest}.`,
    );
    if (skippedFrom !== undefined)
      console.log(
        `Blocks ${skippedFrom} to ${head.height - 1} were skipped. If they had writes, these are lost, and their zxids and fencing tokens are issued again.\n` +
          'Do this for one gateway only: the others fetch the tree from the chain once that one runs.',
      );
    console.log('A gateway with this folder begins there at its next start.');
  });

function describeSource({ file, transactionCount, zxid }: ZooKeeperState): string {
  const logs = `${transactionCount} logged transactions`;
  return `${file === undefined ? logs : `${file} and ${logs}`}, up to zxid ${formatId(zxid)}`;
}

function showProgress(written: number, total: number): void {
  if (process.stderr.isTTY)
    process.stderr.write(written < total ? `\r${written} of ${total} nodes` : '\r\x1b[K');
}

const importCommand = chainCommand(
  'import',
  'copy the nodes of a stopped ZooKeeper into a service that has none yet',
  'verbatim coordination import /var/lib/zookeeper --check',
  'verbatim coordination import /var/lib/zookeeper --logs /var/lib/zookeeper-log',
)
  .argument('<path>', 'the dataDir of a server, or one of its snapshots')
  .option('--logs <folder>', 'its dataLogDir, if that is another folder')
  .option('--check', 'only check the files and the service, and write no nodes')
  .option('--force', 'also if transactions may be missing, or ACLs have unknown schemes')
  .action(async (path, flags) => {
    const explain = explainAs('failed', 'The import has failed');
    const source = await readZooKeeper(path, flags.logs).catch(explain);
    const count = await importZooKeeper(source, await followerOptions(flags), {
      isForced: flags.force,
      isCheckOnly: flags.check,
      onWarning: (text) => console.error(`Warning: ${text}.`),
      onProgress: showProgress,
    }).catch(explain);
    const verb = flags.check ? 'Can import' : 'Imported';
    console.log(
      `${verb} ${count} nodes from ${describeSource(source)}. Ephemeral nodes left out: ${source.ephemeralCount}.`,
    );
    if (source.isVerified) console.log('The tree has the digest that ZooKeeper recorded for it.');
  });

export const operatorCommands = [limitsCommand, snapshotCommand, importCommand];
