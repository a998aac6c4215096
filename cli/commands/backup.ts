/** `verbatim server backup` and `verbatim server restore`: the files that they take, and what they print. */
import { createReadStream, existsSync, rmSync, statSync } from 'node:fs';
import { open, realpath } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { renameDurably, syncFile } from '../../base/io/durable-folder.ts';
import { nameUnfinished, removeUnfinished } from '../../base/io/durable-write.ts';
import { introductionFile } from '../../orderer/files/introduction.ts';
import { ArchiveReader, type Contents, type Gap, magic, type Output } from '../backup/archive.ts';
import { findSource, formatBytes, writeBackup } from '../backup/backup.ts';
import { startAdvice } from '../backup/location.ts';
import { type RestoreResult, readChannel, readSmallFiles, restore } from '../backup/restore.ts';
import { planRestore, type RestorePlan } from '../backup/targets.ts';
import { asOwner } from '../machine/orderer-folder.ts';
import { withLock } from '../machine/processes.ts';
import { unitHome } from '../machine/unit.ts';
import { defineCommand, parseOrdererId } from '../terminal/output.ts';

const homeOption = () =>
  new Option(
    '--home <folder>',
    "folder of the orderer, with its settings, or of a local network (default: this machine's)",
  );

const describeChannels = ({ channels }: Pick<Contents, 'channels'>): string =>
  channels
    .map(({ name, oldest, height }) => `blocks ${oldest} to ${height - 1} of channel "${name}"`)
    .join(', ');

const backup = defineCommand(
  'backup',
  'copy and verify the chain and the keys of an orderer, while it runs',
  'verbatim server backup monday.backup',
  'verbatim server backup - --home /var/lib/verbatim/orderer2 | gzip > monday.backup.gz',
)
  .argument('<file>', 'the backup; - for standard output')
  .addOption(homeOption())
  .option(
    '--orderer <number>',
    'of a local network (default: the one with the most channels and blocks)',
    parseOrdererId,
  )
  .option('--without-keys', 'leave out all private keys and tokens')
  .action(async (file, flags) => {
    const source = await findSource(flags.home, flags.orderer);
    const write = (output: Output) => writeBackup(source, output, flags.withoutKeys);
    const { contents, bytes, gaps, withheld } = await (file === '-'
      ? write(openStdout())
      : withLock(`backup ${resolve(file)}`, () => toFile(file, write)));
    const hasKeys =
      !flags.withoutKeys && contents.files.some(({ path }) => /(key\.pem|\.key|_sk)$/.test(path));
    const keys = source.network ? 'all keys of the network' : 'the keys of the orderer';
    const textsOf = (isCertain: boolean): string[] =>
      gaps.filter((gap) => gap.isCertain === isCertain).map(({ text }) => text);
    const print = file === '-' ? console.error : console.log;
    print(
      `${file === '-' ? 'The backup' : file} has ${describeChannels(contents)}${gaps.length === 0 ? ', verified' : ''}: ${formatBytes(bytes)}.\n` +
        (hasKeys
          ? `It contains ${keys}: keep it secret.`
          : `It contains no key, because ${flags.withoutKeys ? 'keys and tokens were left out' : "the orderer's folder has none"}.`),
    );
    for (const path of withheld) print(`${path} was left out, because it may be a member's key.`);
    const [lacks, doubts] = [textsOf(true), textsOf(false)];
    if (lacks.length > 0) throw new Failure('unverified', [...lacks, ...doubts].join('\n'));
    if (doubts.length > 0) print(['Only the blocks are verified.', ...doubts].join(' '));
  });

function openStdout(): Output {
  if (process.stdout.isTTY)
    throw new Failure('usage', 'A backup is not written to a terminal. Name a file.');
  // Other commands end with 0 when the reader closes their output. An incomplete backup must not.
  process.stdout.removeAllListeners('error').on('error', () => {});
  return (bytes) =>
    new Promise((resolve, reject) =>
      process.stdout.write(bytes, (error) => (error ? reject(error) : resolve())),
    );
}

/** An earlier backup of this name is replaced only by a complete one. */
async function toFile<T>(name: string, write: (output: Output) => Promise<T>): Promise<T> {
  const file = await realpath(name).catch(() => name);
  if (existsSync(name) && !(await isReplaceable(name)))
    throw new Failure(
      'usage',
      `${name} exists and is not a backup. Name another file, or - for standard output.`,
    );
  // A killed command has left its copy, which has keys, and may take the room for this one.
  await removeUnfinished(file);
  const unfinished = nameUnfinished(file);
  const output = await open(unfinished, 'wx', 0o600).catch((error: NodeJS.ErrnoException) => {
    throw Object.assign(error, { path: name });
  });
  process.on('exit', () => rmSync(unfinished, { force: true }));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130));
  try {
    const result = await write((bytes) => output.writeFile(bytes));
    await syncFile(output.fd);
    await renameDurably(unfinished, file);
    return result;
  } finally {
    await output.close();
  }
}

async function isReplaceable(file: string): Promise<boolean> {
  if (!statSync(file).isFile()) return false;
  const start = Buffer.concat(await createReadStream(file, { end: magic.length - 1 }).toArray());
  return start.length === 0 || start.equals(magic);
}

const restoreCommand = defineCommand(
  'restore',
  'put a backup back into a stopped orderer, so that it cannot vote twice',
  'verbatim server restore monday.backup',
  'verbatim server restore monday.backup --orderer 1 2 3 4',
  'verbatim server restore monday.backup --orderer 1 2 3 4 --channel trade',
)
  .argument('<file>', 'the backup; - for standard input')
  .addOption(homeOption())
  .option(
    '--orderer <numbers...>',
    'of a local network (default: the one that was backed up; if the network is lost, always all)',
    (text, ids: number[] = []) => [...ids, parseOrdererId(text)],
  )
  .option('--channel <names...>', 'only these channels (default: all in the backup)')
  .option('--check', 'only verify the backup')
  .action(async (file, { home, orderer, channel: channels, check }) => {
    if (file !== '-' && statSync(file).isDirectory())
      throw new Failure(
        'usage',
        `${file} is a folder, and not a file of \`verbatim server backup\`.`,
      );
    const input =
      file === '-'
        ? process.stdin
        : (await open(file)).createReadStream({ highWaterMark: 1 << 20 });
    const archive = new ArchiveReader(file === '-' ? 'The input' : file, input);
    const contents = await archive.readContents();
    const origin = `as ${contents.orderer} had them at ${contents.time}`;
    if (check) {
      await readSmallFiles(archive, contents);
      const gaps: Gap[] = [];
      for (const channel of contents.channels)
        gaps.push(...(await readChannel(archive, channel)).gaps);
      await archive.finish();
      console.log(`The backup is intact. It has ${describeChannels(contents)}, ${origin}.`);
      for (const { text } of gaps) console.error(`Warning: ${text}`);
      return;
    }
    const plan = planRestore(contents, home, orderer);
    const { dataFolder } = plan.targets[0]!;
    const result = await withLock(`restore ${plan.networkHome ?? dataFolder}`, () =>
      asOwner(dataFolder, () => restore(archive, contents, plan, channels)),
    );
    const names = plan.targets.map((target) => basename(target.home)).join(', ');
    const summary = `Restored into ${names}: ${describeChannels({ channels: result.restored })}, ${origin}.`;
    const renewed = result.renewed.map(
      ({ name }) =>
        `Channel "${name}" was removed and added again since the backup. It is not restored, and stays as it is.`,
    );
    console.log(
      [summary, ...renewed, ...describeFiles(result), '', ...nextSteps(plan, contents)].join('\n'),
    );
    for (const { text } of result.gaps) console.error(`Warning: ${text}`);
  });

function describeFiles({ files, replaced }: RestoreResult): string[] {
  const hasClients = files.some((file) => basename(file) === 'clients.json');
  return [
    files.length === 0
      ? 'Settings and keys were left as they are.'
      : `Settings and keys that were missing: ${files.length > 8 ? `${files.length} files` : files.join(', ')}.`,
    ...(hasClients
      ? ['clients.json is that of the backup: replace it if clients have changed since.']
      : []),
    ...replaced.map(({ aside, laterBlocks }) =>
      laterBlocks > 0
        ? `The previous ledger goes on for ${laterBlocks} ${laterBlocks === 1 ? 'block' : 'blocks'} after the backup. It is kept in ${aside}.`
        : `The previous ledger is kept in ${aside}. It may have blocks that the backup lacks, such as pruned ones.`,
    ),
    ...(replaced.some(({ previous }) => previous.includes('journal'))
      ? [
          'The previous journal is there, too. It may have answered transactions that no ledger has, and a chain restart does not read it. If no other orderer is intact, move the previous files back before the start.',
        ]
      : []),
  ];
}

function nextSteps(plan: RestorePlan, { withoutKeys }: Contents): string[] {
  const { targets, networkHome, isLostNetwork } = plan;
  const { kind, home, dataFolder } = targets[0]!;
  const command = kind === 'fabric' ? 'verbatim fabric network' : 'verbatim network';
  const isOwnedByRoot = dirname(home) === unitHome && statSync(home).uid === 0;
  const restart = existsSync(introductionFile(home))
    ? 'the members agree on `verbatim consortium propose restart`'
    : `the administrator runs \`${command} restart\``;
  const steps = [
    ...(withoutKeys
      ? [
          'The backup has no keys and no tokens. Put back those that are missing, or give the orderer a new key: docs/backup.md says how.',
        ]
      : []),
    ...(isOwnedByRoot
      ? [`Give the files to the service: \`chown -R verbatim: ${unitHome}\`.`]
      : []),
    ...(isLostNetwork
      ? [
          `Run \`${command} restart\`, because no orderer knows what it has voted for since the backup. The command starts the orderers, and says first what it risks.`,
        ]
      : [
          networkHome !== undefined
            ? `Start the network with \`${command} up\`.`
            : startAdvice({ kind, home }, dataFolder),
          'If no more orderers were restored than the channel tolerates (one of four), they fetch the later blocks from the others, and vote again after some seconds.',
          `If more were restored, nothing is ordered until ${restart}. It says first what that risks.`,
        ]),
    `Gateways, applications and peers that have seen later blocks must go back, too: docs/backup.md says how.`,
  ];
  return ['What comes next:', ...steps.map((step, index) => `${index + 1}. ${step}`)];
}

export const commands = [backup, restoreCommand];
