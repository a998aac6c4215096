/** `verbatim coordination snapshot`: checks and installs the snapshot of another gateway, or an empty tree. */
import { InvalidArgumentError, Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { installEmptyTree, installSnapshot } from '../../coordination/chain/install-snapshot.ts';
import { OperatorError } from '../../coordination/chain/operator-error.ts';
import { exampleHelp } from '../terminal/output.ts';
import { chainCommand, followerOptions } from './chain-options.ts';

function parseDigest(text: string): string {
  if (/^[\da-f]{64}$/i.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError('It must have 64 hexadecimal digits.');
}

export const snapshotCommand = chainCommand('snapshot')
  .description("check a snapshot of another gateway, and put it into this gateway's folder")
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
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim coordination snapshot copied.snapshot --snapshots /var/lib/verbatim-gateway',
    ),
  )
  .action(async (source, flags) => {
    if ((source === undefined) !== (flags.empty === true))
      throw new Failure('usage', 'Name either the file of a snapshot, or --empty.');
    const options = await followerOptions(flags);
    try {
      const { file, appliedChain, digest, skippedFrom } = await (source === undefined
        ? installEmptyTree(options)
        : installSnapshot(source, options, flags));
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
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error;
      throw new Failure('unverified', `The snapshot was not installed: ${error.message}.`);
    } finally {
      for (const orderer of options.orderers) orderer.close();
    }
  });
