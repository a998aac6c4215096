import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { CommandUnknownOpts } from 'commander';
import t, { type Test } from 'tap';
import { commandGroups, families, headings } from '../../cli/commands/command-groups.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { verbatim } from '../networks/command-line.ts';
import { reserveBasePort } from '../networks/ports.ts';
import type { FakeOptions } from '../support/fake-port.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { startTestApi } from '../support/test-api.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { fabricGenesis, root } from '../support/vectors.ts';

/**
 * Starts a test API, and creates a home with its block 0 and a client key. `run` runs a command
 * with both.
 */
async function startOrderer(t: Test, options: FakeOptions = {}) {
  const { port, url } = await startTestApi(t, options);
  const home = await makeTempFolder(t);
  const environment = { VERBATIM_HOME: home, VERBATIM_API: url, VERBATIM_ASK_MEMBERS: 'false' };
  const block = await port.main.block(0);
  if ('bytes' in block) writeFileSync(join(home, 'genesis.block'), block.bytes);
  mkdirSync(join(home, 'client'));
  const { privateKeyPem } = generateSigner('p256');
  writeFileSync(join(home, 'client/key.pem'), privateKeyPem, { mode: 0o600 });
  const run = (words: string, input?: string | Uint8Array) =>
    verbatim(words.split(' '), environment, input);
  return { run, port, home, environment };
}

t.test('help: every command has a description and an example', async (t) => {
  const help = (command: CommandUnknownOpts): string => {
    let all = '';
    command.configureOutput({ writeOut: (text) => (all += text) }).outputHelp();
    return all;
  };
  const leaves = (command: CommandUnknownOpts): readonly CommandUnknownOpts[] =>
    command.commands.length > 0 ? command.commands.flatMap(leaves) : [command];
  for (const [name, load] of Object.entries({
    ...commandGroups,
    bench: () => import('../../bench/bench.ts'),
  })) {
    const command = (await load()).commands.find((candidate) => candidate.name() === name);
    t.ok(command, `${name} is in its group`);
    for (const leaf of command ? leaves(command) : []) {
      t.ok(leaf.description(), leaf.name());
      t.match(help(leaf), /Example:\n {2}\S/, leaf.name());
    }
  }
});

t.test('help: has few entries, and each released name works alone and in its entry', async (t) => {
  const entries = (await verbatim(['--help'], {})).stdout.match(/(?<=^ {2})[a-z]+/gm)!;
  t.strictSame(entries, [...Object.values(headings).flat(), 'help']);
  const inFamilies = Object.values(families).flatMap(({ names }) => names);
  t.strictSame(
    Object.keys(commandGroups).filter((name) => ![...entries, ...inFamilies].includes(name)),
    [],
  );
  for (const [family, name] of [
    ['consortium', 'stop'],
    ['server', 'probe'],
  ] as const)
    for (const words of [[name], [family, name]]) {
      const usage = new RegExp(`^Usage: verbatim ${words.join(' ')} `);
      t.match(await verbatim([...words, '--help'], {}), { code: 0, stdout: usage, stderr: /^$/ });
    }
  t.match(await verbatim(['help', 'join'], {}), { code: 0, stdout: /^Usage: verbatim join/ });
  t.match(await verbatim(['server', 'bakup'], {}), { code: 2, stderr: /mean backup/ });
});

t.test('messages: no control sequence reaches the terminal', async (t) => {
  const { run, environment } = await startOrderer(t);
  const { stderr } = await run('submit -f \x1b[2Jmissing');
  t.match(stderr, '\\x1b[2Jmissing');
  const id = (await run('submit --msp A\u202eB', 'a\x1b[2Jb')).stdout.slice(0, 64);
  const { stdout } = await run('verify receipt', (await run(`get receipt ${id}`)).stdout);
  t.match(stdout, '"A\\xe2\\x80\\xaeB"', 'in the standard output');
  t.match(await run(`get tx ${id} --data`), { stdout: 'a\x1b[2Jb' }, 'a pipe gets the exact data');
  const NODE_OPTIONS = '--import=data:text/javascript,process.stdout.isTTY=true';
  const onTerminal = (...args: string[]) => verbatim(args, { ...environment, NODE_OPTIONS });
  t.match(await onTerminal('get', 'tx', id, '--data'), { stdout: 'a\\x1b[2Jb\n' });
  t.match(await onTerminal('get', 'transactions'), { stdout: 'A\\xe2\\x80\\xaeB' });
});

t.test('verify: names the file that it has trusted, if the chain is another one', async (t) => {
  const [{ run, home }, other] = [await startOrderer(t), join(await makeTempFolder(t), 'other')];
  writeFileSync(other, new TwinChain().blocks[0]!);
  const { code, stderr } = await run(`verify anchor ${other}`);
  t.match({ code, stderr }, { code: 6, stderr: `trusted ${join(home, 'genesis.block')}` });
});

t.test('output: a command fails if a full disk has not taken what it has printed', async (t) => {
  const key = join(await makeTempFolder(t), 'key.pem');
  const toFullDisk = ['sh', '-c', 'exec "$@" >/dev/full', 'sh'];
  t.match(await verbatim(['keygen', key], {}, '', toFullDisk), { code: 3, stderr: /disk is full/ });
});

t.test('submit, get, verify: from data to a receipt that is verified offline', async (t) => {
  const { run } = await startOrderer(t);
  const submitted = await run('submit --channel main', 'hello');
  t.match(submitted, { code: 0, stdout: /^[0-9a-f]{64} {2}block 1, index 0\n$/ });
  const id = submitted.stdout.slice(0, 64);
  t.match(JSON.parse((await run(`get tx ${id}`)).stdout), { id, status: 'certified' });
  const receipt = await run(`get receipt ${id}`);
  const verified = await run('verify receipt', receipt.stdout);
  t.match(verified, { code: 0, stdout: 'block 1, index 0: 3 of 4 signatures valid\n' });
  t.match(verified.stdout, new RegExp(`\\nid: +${id}\\n.*\\ntime: +2026-01-05T10:00:01.000Z\\n`));
  t.match(verified.stdout, /author .*not proven.*\n {2}\| hello\n$/s);
  t.hasStrict(JSON.parse((await run('verify receipt --json', receipt.stdout)).stdout), {
    id,
    block: { number: '1', index: 0, time: '2026-01-05T10:00:01.000Z' },
    creatorProof: 'none',
    data: 'aGVsbG8=',
    signatures: 3,
  });
  t.equal(receipt.stderr, '');
  const edited = Buffer.from(`\uFEFF${receipt.stdout}`, 'utf16le');
  t.match(await run('verify receipt', edited), { code: 0 }, 'saved by an editor');
  const forged = receipt.stdout.replace('"index":0', '"index":1');
  t.match(await run('verify receipt', forged), { code: 6, stderr: /^Verification failed/ });
  t.match(await run('verify receipt', 'hello'), { code: 6, stderr: /not JSON/ });
});

t.test('submit --lines: one transaction per line, with a result for each', async (t) => {
  const { run, port } = await startOrderer(t);
  const three = await run('submit --channel main --lines --json', 'a\nb\nc\n');
  t.strictSame(
    three.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).block),
    [0, 1, 2].map((index) => ({ number: '1', index })),
  );
  t.match(await run(`get receipt ${three.stdout.slice(7, 71)}`), {
    code: 0,
    stderr: /discloses 2 other/,
  });
  t.match(await run('submit --channel main --lines', 'd\r\n\r\n\r\n'), {
    code: 0,
    stdout: /^\S+ {2}block 2, index 0\n$/,
    stderr: /standard input: 2 empty lines/,
  });
  t.match(await run('submit --channel main', ''), { code: 1, stderr: /The input is empty/ });
  t.equal(port.main.height, 3);
  port.main.rejectWith = 'pool-full';
  t.match(await run('submit --channel main --lines', 'd\ne\n'), {
    code: 7,
    stderr: /\(pool-full\)/,
  });
  t.match(await run('submit --channel other', 'f'), { code: 7 });
});

t.test('submit: a timeout has its own exit code', async (t) => {
  const { run, port } = await startOrderer(t, { sealing: 'by hand' });
  t.match(await run('submit --channel main --timeout 0', 'x'), { code: 5, stdout: /admitted/ });
  t.equal(port.main.height, 1);
});

t.test('verify chain: from an orderer or a folder', async (t) => {
  const { run, home } = await startOrderer(t);
  await run('submit --channel main', 'one');
  await run('submit --channel main', 'two');
  t.match(await run('verify chain'), {
    code: 0,
    stdout: /^3 blocks valid.* [0-9a-f]{64}\nFault model: byzantine\..* 1 of 4 .*\n$/,
  });
  t.match(await run('tail'), {
    stdout: /^ {7}0 .* config .*\n {7}1 .* 1 transaction .*\n {7}2 .*\n$/,
  });
  t.match(await run('tail --from 2 --json'), { stdout: /^\{"number":"2"/ });
  t.match(await run('status'), {
    code: 0,
    stdout:
      /^id {2}role .*\n1 +primary +0 +3 +0 +0.5 +0.0.0-test +1 +shm +ready\n2 +- +- +- +- +- +- +- +- +not asked\n/,
  });
  t.match(JSON.parse((await run('status --json')).stdout), [{ id: 1, height: '3' }, { id: 2 }]);

  const fabric = join(root, 'test/vectors/fabric/bft-nano');
  const blocks = join(home, 'blocks');
  mkdirSync(blocks);
  for (const n of [1, 2, 3, 4, 5, 6])
    copyFileSync(join(fabric, `o2_block${n}.pb`), join(blocks, `${n}`));
  writeFileSync(join(home, 'fabric.block'), fabricGenesis);
  const trust = `--genesis ${home}/fabric.block`;
  t.match(await run(`verify chain ${trust} --from ${blocks}`), {
    code: 0,
    stdout: /^7 blocks valid/,
  });
  t.match(await run(`verify block ${trust} ${blocks}/1`), {
    code: 0,
    stdout: /^block 1: 3 of 4 signatures valid/,
  });
  const updates = join(root, 'test/vectors/fabric/config-update');
  t.match(await run(`verify block ${trust} ${updates}/o1_block1.pb ${updates}/o1_block2.pb`), {
    code: 0,
    stdout:
      /^block 1: 3 of 4 signatures valid\nFault model: byzantine\..*\nblock 2: 3 of 4 signatures valid\n$/,
  });
  t.match(await run(`verify block ${trust} ${updates}/o1_block2.pb`), {
    code: 6,
    stderr: /has config 2, expected config/,
  });
  t.match(await run(`verify block ${trust}`, '{"number":"1"}'), { code: 6, stderr: /--raw/ });
  copyFileSync(join(fabric, 'o2_block6.pb'), join(blocks, '3'));
  t.match(await run(`verify chain ${trust} --from ${blocks}`), {
    code: 6,
    stderr: /expected block 3/,
  });
  t.match(await run(`verify chain --from ${blocks}`), {
    code: 6,
    stderr: /Verification failed/,
  });
});

t.test('sign: prints JSON that the API accepts', async (t) => {
  const { run, port } = await startOrderer(t);
  const { stdout } = await run('sign --channel main', 'hello');
  const list = Buffer.from(JSON.parse(stdout).envelope, 'base64');
  port.main.extend(list);
  t.equal(port.main.height, 2);
  const raw = await run('get block 1 --raw');
  t.ok(raw.stdout.includes('hello'));
});

t.test('keygen: the key is readable by its owner only; files are not overwritten', async (t) => {
  const home = await makeTempFolder(t);
  const file = join(home, 'key.pem');
  const made = await verbatim(['keygen', file], {});
  t.equal(nodeCrypto.publicKey(made.stdout)?.algorithm, 'ed25519');
  t.equal(statSync(file).mode & 0o777, 0o600);
  const key = readFileSync(file, 'utf8');
  t.match(await verbatim(['keygen', file], {}), {
    code: 3,
    stdout: made.stdout,
    stderr: /was not overwritten/,
  });
  t.equal(readFileSync(file, 'utf8'), key);
});

t.test('start: names the folders of the orderers if it gets that of a network', async (t) => {
  const home = await makeTempFolder(t);
  writeFileSync(join(home, 'network.json'), '{}');
  const started = await verbatim(['start', '--home', home], {});
  t.match(started, { code: 2, stderr: `--home ${home}/orderer1` });
});

t.test('network init: warns of a port that another program uses', async (t) => {
  const folder = await makeTempFolder(t);
  const basePort = await reserveBasePort(t);
  const other = createServer().listen(basePort + 2, '127.0.0.1');
  await once(other, 'listening');
  t.teardown(() => other.close());
  const environment = {
    VERBATIM_HOME: join(folder, 'home'),
    VERBATIM_BASE_PORT: String(basePort),
  };
  t.match(await verbatim(['network', 'init'], environment), {
    code: 0,
    stdout: /^Created a network/,
    stderr: new RegExp(`^Port ${basePort + 2} is in use`),
  });
});

t.test('exit codes: one for each kind of failure', async (t) => {
  const home = await makeTempFolder(t);
  const nowhere = { VERBATIM_HOME: home, VERBATIM_API: `127.0.0.1:${await reserveBasePort(t)}` };
  const run = (words: string, more = {}) => verbatim(words.split(' '), { ...nowhere, ...more });
  t.match(await run('--help'), { code: 0, stdout: /Exit codes/ });
  t.match(await run('subnit'), { code: 2, stderr: /unknown command/ });
  t.match(await run('submit --timeout soon'), { code: 2 });
  t.match(await run('verify chain --genesis nowhere'), {
    code: 3,
    stderr: /^nowhere is missing\.\n$/,
  });
  writeFileSync(join(home, 'edited.block'), '\uFEFFblock');
  t.match(await run(`verify chain --genesis ${home}/edited.block`), {
    code: 3,
    stderr: /edited\.block .*stored form/,
  });
  t.match(await run('network status'), { code: 3, stderr: /no network in/ });
  t.match(await run('status', { VERBATIM_API: '' }), { code: 3, stderr: /npm start/ });
  t.match(await run('verify chain'), { code: 3, stderr: /--genesis/ });
  t.match(await run('status'), { code: 4, stderr: /ECONNREFUSED/ });
  t.match(await run('get block'), { code: 4, stderr: /ECONNREFUSED/ });
  const page = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/html' }).end('<html>');
  });
  await new Promise<void>((resolve) => page.listen(0, '127.0.0.1', resolve));
  t.teardown(() => page.close());
  const { port } = page.address() as AddressInfo;
  t.match(await run('get block', { VERBATIM_API: `127.0.0.1:${port}` }), {
    code: 4,
    stderr: /status 200 .*text\/html.*check the URL/,
  });
  const { run: ask } = await startOrderer(t);
  t.match(await ask(`get tx ${'0'.repeat(64)}`), { code: 1, stderr: /no-such-transaction/ });
});

t.test('scrub: a missing orderer does not stop the check of the others', async (t) => {
  const environment = {
    VERBATIM_HOME: join(await makeTempFolder(t), 'home'),
    VERBATIM_BASE_PORT: String(await reserveBasePort(t)),
  };
  await verbatim(['network', 'init'], environment);
  rmSync(join(environment.VERBATIM_HOME, 'orderer2'), { recursive: true });
  t.match(await verbatim(['scrub'], environment), {
    code: 1,
    stdout: /^Orderer 1: .*\nOrderer 3: .*\nOrderer 4: /,
    stderr: /^Orderer 2 was not checked: .*orderer2 is missing$/m,
  });
  t.notOk(existsSync(join(environment.VERBATIM_HOME, 'orderer2')));
});
