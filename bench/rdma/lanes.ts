/**
 * `verbatim bench lanes`: sends the messages of the protocol by one-sided writes, by messages in
 * one queue, and with payload that the receivers read. docs/rdma.md explains which way the orderer
 * uses, and why.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { type Provider, transportHost } from '../../cli/network/home.ts';
import {
  exampleHelp,
  integerParser,
  printJson,
  printTable,
  providerOption,
} from '../../cli/terminal/output.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { clearProgress, showProgress } from '../harness/progress.ts';
import { cpuMicros, describeMachine } from '../harness/usage.ts';
import type { Plan, Report, TransferMode } from './lanes-replica.ts';

type Options = {
  readonly duration: number;
  readonly replicas: readonly number[];
  readonly provider?: Provider;
  readonly json?: true;
};

type Result = {
  readonly provider: Provider;
  readonly replicas: number;
  readonly lanes: TransferMode;
  /** One sequence at a time: median time between two decisions. */
  readonly 'ms each': string;
  /** With 16 sequences in progress. */
  readonly 'a second': number;
  /** CPU time of all replicas together, with 16 sequences in progress. */
  readonly 'CPU µs each': number;
};

const modes: readonly TransferMode[] = ['writes', 'messages', 'reads'];
const depthMax = 16;

async function bench({ duration, replicas, provider, json }: Options): Promise<void> {
  const load = loadavg()[0] ?? 0;
  const results: Result[] = [];
  for (const benchProvider of provider === undefined ? (['shm', 'tcp'] as const) : [provider]) {
    for (const n of replicas) {
      for (const lanes of modes) {
        showProgress(`${n} replicas over ${benchProvider}, ${lanes} …`);
        const sequential = await measure(benchProvider, n, lanes, 1, duration * 1000);
        const pipelined = await measure(benchProvider, n, lanes, depthMax, duration * 1000);
        results.push({
          provider: benchProvider,
          replicas: n,
          lanes,
          'ms each': sequential.p50.toFixed(2),
          'a second': Math.round(pipelined.perSecond),
          'CPU µs each': Math.round(pipelined.cpu),
        });
      }
    }
  }
  clearProgress();
  if (json) {
    // Released versions print `ours` for one-sided writes.
    const released = results.map((each) =>
      each.lanes === 'writes' ? { ...each, lanes: 'ours' } : each,
    );
    printJson({ machine: describeMachine(), load, results: released });
  } else {
    console.log(`${describeMachine()}, load average ${load.toFixed(1)}`);
    printTable(results);
  }
}

async function measure(
  provider: Provider,
  n: number,
  mode: TransferMode,
  depth: number,
  ms: number,
) {
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-bench-'));
  const port = await findFreeBasePort(n);
  const addresses = Array.from({ length: n }, (_, i) =>
    provider === 'shm' ? join(folder, `${i}`) : `${transportHost(provider)}:${port + i}`,
  );
  const keys = addresses.map(() => generateSigner('ed25519'));
  const publicKeys = keys.map(({ signer }) => signer.publicKeyPem);
  const program = join(import.meta.dirname, 'lanes-replica.js');
  const children = keys.map(({ privateKeyPem: privateKey }, self) => {
    const plan: Plan = { provider, self, addresses, publicKeys, privateKey, mode, depth };
    const child = fork(program);
    child.send(plan);
    return child;
  });
  try {
    await Promise.all(children.map((child) => once(child, 'message')));
    for (const child of children) child.send('go');
    await sleep(ms / 2); // until V8 has compiled the code
    const before = await fetchReports(children);
    const [begin, cpuBefore] = [performance.now(), totalCpuMicros(children)];
    await sleep(ms);
    const after = await fetchReports(children);
    const count = after[0]!.decided - before[0]!.decided;
    const perSecond = (count * 1000) / (performance.now() - begin);
    return { perSecond, p50: after[0]!.p50, cpu: (totalCpuMicros(children) - cpuBefore) / count };
  } finally {
    for (const child of children) child.disconnect();
    await Promise.all(children.map((child) => once(child, 'exit')));
    rmSync(folder, { recursive: true });
  }
}

function fetchReports(children: readonly ChildProcess[]): Promise<Report[]> {
  return Promise.all(
    children.map(async (child) => {
      child.send('report');
      const [report] = await once(child, 'message');
      return report as Report;
    }),
  );
}

const totalCpuMicros = (children: readonly ChildProcess[]): number =>
  children.reduce((sum, { pid }) => sum + cpuMicros(pid!), 0);

export const lanesCommand = new Command('lanes')
  .description(
    'compare three ways to send votes and batches: one-sided writes, messages, and reads',
  )
  .option('--duration <seconds>', 'length of each measurement', integerParser(1, 3600), 2)
  .option(
    '--replicas <n,…>',
    'numbers of replicas',
    (text) => text.split(',').map(integerParser(4, 16)),
    [4, 7, 10, 16],
  )
  .addOption(providerOption())
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim bench lanes --replicas 4,7'))
  .action(bench);
