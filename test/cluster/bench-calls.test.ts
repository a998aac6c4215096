/** `verbatim bench calls`, with the shortest times and chains. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import t, { type Test } from 'tap';
import type { Report } from '../../bench/calls/report.ts';
import { verbatim } from '../networks/command-line.ts';
import { skipReason } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

/** Checks that the benchmark has removed its folders, and returns its report. */
async function benchCalls(t: Test, ...args: string[]): Promise<Report> {
  const folder = await makeTempFolder(t);
  const shortRun = ['--warmup', '0.1', '--duration', '0.1', '--rounds', '1', '--events', '200'];
  const command = ['bench', 'calls', ...shortRun, '--json', ...args];
  const { code, stdout, stderr } = await verbatim(command, { TMPDIR: folder });
  t.equal(code, 0, stderr);
  t.strictSame(readdirSync(folder), []);
  return JSON.parse(stdout);
}

/** For each row, its interfaces that have made calls. */
const interfacesOf = ({ lines }: Report) =>
  [...Map.groupBy(lines, ({ row }) => row)].map(([row, ofRow]) => {
    const names = ofRow.filter(({ perSecond }) => perSecond > 0).map((line) => line.interface);
    return `${row}: ${names.join(' ')}`;
  });

t.test('bench calls: makes each call through each interface', async (t) => {
  const reads = ['long', 'follow thousands', 'status', 'get 16'];
  const report = await benchCalls(t, '--only', ...reads, '100 B 1', 'lists 100 B', 'lines');
  t.strictSame(interfacesOf(report), [
    'write, 100 B, 1 caller: library sidecar orderer',
    'look-up, long chain, 1 caller: library sidecar orderer',
    'look-up, long chain, 16 callers: library sidecar orderer',
    'follow, long chain, 1 caller: library sidecar orderer',
    'follow, blocks of thousands, 1 caller: library sidecar orderer',
    'write lists of 100, 100 B, 4 callers: library sidecar orderer',
    'read pages, long chain, 1 caller: library sidecar orderer',
    'proof, long chain, 1 caller: library sidecar orderer',
    'submit --lines, 1000 lines: command orderer',
    'status: command orderer',
    'tail, long chain: command orderer',
    'get proof, long chain: command orderer',
    'verify chain, long chain: command orderer',
    'create, 100 B, 1 caller: gateway',
    'get, 100 B, 1 caller: gateway',
    'get, 100 B, 16 callers: gateway',
  ]);
});

t.test('bench calls: compares with another build', async (t) => {
  const report = await benchCalls(t, '--compare', root, '--only', 'follow short library');
  t.strictSame(report.chain, { 'short chain': { events: 1, blocks: [1, 1] } });
  t.strictSame(
    report.lines.map(({ ratios }) => Object.keys(ratios)),
    [['other', 'orderer'], []],
  );
});

t.test('bench calls: compares with etcd', { skip: skipReason('etcd') }, async (t) => {
  const etcd = execFileSync('sh', ['-c', 'command -v etcd'], { encoding: 'utf8' }).trim();
  const rows = ['manual 1 library', 'pages library'];
  const report = await benchCalls(t, '--compare-etcd', etcd, '--only', ...rows);
  t.strictSame(interfacesOf(report), [
    'write, 100 B, 1 caller: library orderer etcd',
    'look-up, long chain, 1 caller: library orderer etcd',
    'follow, long chain, 1 caller: library orderer etcd',
    'read pages, long chain, 1 caller: library orderer etcd',
  ]);
});
