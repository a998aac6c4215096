/** `verbatim coordination ls | get | set | create | rm | stat | watch` */

import { Failure } from '../../base/failure.ts';
import type { CoordinationClient } from '../../coordination/client/client.ts';
import { ignoring } from '../../coordination/client/types.ts';
import { highestLimits } from '../../coordination/state/limits.ts';
import { childPath } from '../../coordination/wire/paths.ts';
import { interruption } from '../machine/processes.ts';
import { flushOutput } from '../terminal/flush.ts';
import { integerParser, printData, printJson } from '../terminal/output.ts';
import { clientCommand, dataJson, quoteData, withSession } from './session.ts';

const versionOption = [
  '--if-version <number>',
  'fail unless the node has this version',
  integerParser(0, 2 ** 31 - 1),
] as const;
const expectedVersion = ({ ifVersion }: { readonly ifVersion?: number }) =>
  ifVersion === undefined ? {} : { version: ifVersion };

/** The argument, or standard input for `-`. */
async function readData(argument: string): Promise<Uint8Array | string> {
  // Node has replaced the bytes of an argument that are not UTF-8.
  if (argument.includes('\ufffd'))
    throw new Failure(
      'usage',
      'The data is not UTF-8, or has the character U+FFFD. Pass it on standard input, with - as the data.',
    );
  if (argument !== '-') return argument;
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of process.stdin) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > highestLimits.requestBytes)
      throw new Failure(
        'rejected',
        'The data of a node has at most 1 MiB, or 64 MiB if that limit was raised.',
      );
  }
  return Buffer.concat(chunks);
}

/** Waits for a slow reader, because a listing or a watch may be long. */
function print(data: string): Promise<void> {
  printData(data);
  return flushOutput();
}

async function printSubtree(client: CoordinationClient, path: string): Promise<void> {
  for await (const names of client.childPages(path)) {
    for (const child of names.map((name) => childPath(path, name))) {
      await print(`${child}\n`);
      await printSubtree(client, child).catch(ignoring('no-node', 'no-auth'));
    }
  }
}

const ls = clientCommand('ls', 'list the children of a node', '/')
  .argument('[path]', 'the node', '/')
  .option('-R, --recursive', 'list the paths of all nodes below it')
  .action((path, flags) =>
    withSession(flags, async (client) => {
      if (flags.recursive) return printSubtree(client, path);
      for await (const names of client.childPages(path)) await print(`${names.join('\n')}\n`);
    }),
  );

const get = clientCommand('get', 'print the data of a node', '/greeting')
  .argument('<path>', 'the node')
  .option('--json', 'print the data and the metadata as JSON')
  .action((path, flags) =>
    withSession(flags, async (client) => {
      const { data, stat } = await client.get(path);
      printData(flags.json ? `${JSON.stringify({ ...dataJson(data), stat })}\n` : data);
    }),
  );

const set = clientCommand(
  'set',
  'replace the data of a node; prints its new version',
  '/greeting hello --if-version 0',
)
  .argument('<path>', 'the node')
  .argument('<data>', 'its data, or - for standard input')
  .option(...versionOption)
  .action(async (path, argument, flags) => {
    const data = await readData(argument);
    await withSession(flags, async (client) => {
      console.log(String((await client.set(path, data, expectedVersion(flags))).version));
    });
  });

const create = clientCommand('create', 'create a node; prints its path', '-p /app/greeting hello')
  .argument('<path>', 'the new node')
  .argument('[data]', 'its data, or - for standard input', '')
  .option('-p, --parents', 'create missing parents')
  .option('-s, --sequential', 'append a number that grows with each child of the parent')
  .option('--container', 'delete the node after its last child')
  .option(
    '--ttl <ms>',
    'delete the node after this time without a change',
    integerParser(1, 2 ** 40 - 1),
  )
  .action(async (path, argument, flags) => {
    const { parents = false, sequential = false, container = false, ttl } = flags;
    if (container && (sequential || ttl !== undefined))
      throw new Failure('usage', 'A container is neither sequential nor has a TTL.');
    const options = { parents, sequential, container, ...(ttl !== undefined && { ttlMs: ttl }) };
    const data = await readData(argument);
    await withSession(flags, async (client) =>
      printData(`${(await client.create(path, data, options)).path}\n`),
    );
  });

const rm = clientCommand('rm', 'delete a node', '-r /app')
  .argument('<path>', 'the node')
  .option('-r, --recursive', 'delete all nodes below it, too')
  .option(...versionOption)
  .action((path, flags) =>
    withSession(flags, (client) =>
      client.delete(path, { recursive: flags.recursive === true, ...expectedVersion(flags) }),
    ),
  );

const stat = clientCommand('stat', 'print the metadata of a node', '/greeting')
  .argument('<path>', 'the node')
  .option('--json', 'print JSON')
  .action((path, flags) =>
    withSession(flags, async (client) => {
      const found = await client.exists(path);
      if (found === undefined)
        throw new Failure('failed', `${path}: the node does not exist (no-node)`);
      if (flags.json) return printJson(found);
      for (const [name, value] of Object.entries(found))
        console.log(
          `${name.padEnd(15)} ${name.endsWith('time') ? new Date(value).toISOString() : value}`,
        );
    }),
  );

const watch = clientCommand(
  'watch',
  'print each change of a node: zxid, type, path and data',
  '-R --from 0 /app',
)
  .argument('<path>', 'the node, which need not exist')
  .option('-R, --recursive', 'include all nodes below it')
  .option('--from <zxid>', 'begin in the past; 0 is the beginning', integerParser(0, 1e15 - 1))
  .option('--count <number>', 'end after this many changes', integerParser(1, 1e15 - 1))
  .option('--json', 'print JSON, one change on each line')
  .action((path, flags) => {
    const signal = interruption();
    const printChanges = async (client: CoordinationClient): Promise<void> => {
      const { recursive, from } = flags;
      let count = 0;
      for await (const change of client.watch(path, { recursive, from, signal })) {
        const { data, previousData, ...rest } = change;
        const text = `${rest.zxid} ${rest.type} ${rest.path}${data.length > 0 ? ` ${quoteData(data)}` : ''}`;
        await print(
          `${flags.json ? JSON.stringify({ ...rest, ...dataJson(data), previous: dataJson(previousData) }) : text}\n`,
        );
        if (++count === flags.count) return;
      }
    };
    return withSession(flags, printChanges, Number.POSITIVE_INFINITY).catch((error) => {
      if (!signal.aborted) throw error;
      process.exitCode = 130;
    });
  });

export const nodeCommands = [ls, get, set, create, rm, stat, watch];
