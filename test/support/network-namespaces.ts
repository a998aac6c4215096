/**
 * Simulates hosts by network namespaces that are connected by a bridge, each with its own address.
 * The namespaces are unnamed, so that the kernel removes them when the test's processes exit. Needs
 * root and iproute2.
 */

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from './sources.ts';

type Test = { teardown(step: () => unknown): void };

export type Host = {
  readonly address: string;
  /** Prefix for a command to run it on this host. */
  readonly commandPrefix: readonly string[];
  /** Disconnects or connects the host. */
  setLink(state: 'up' | 'down'): void;
  /** Loses packets of more than 900 bytes to this host without notice, as a wrong MTU does. */
  loseLargePackets(): void;
  /** Limits what the host sends, with a queue of 50 ms. */
  limitUplink(mbits: number): void;
  /** With the headers of all packets. */
  countSentBytes(): number;
};

/** Why network namespaces are not available; false if they are. */
export function skipReason(): string | false {
  const script = 'ip link add v1 type veth peer name v2 && ip link add v3 type bridge';
  const { error, status, stderr } = spawnSync('unshare', ['--net', 'sh', '-c', script]);
  return status === 0 ? false : `no network namespaces: ${error?.message ?? stderr}`.trim();
}

/** Creates `count` hosts. The result has one more, for clients: the last one, which has the bridge. */
export async function makeHosts(t: Test, count: number, roundTripMs = 0): Promise<Host[]> {
  const delayLine = roundTripMs > 0 && compileDelayLine(t);
  const switchHost = await createNamespace(t);
  run(switchHost, 'ip link add switch type bridge');
  run(switchHost, 'ip link set switch up');
  run(switchHost, 'ip address add 10.0.0.254/24 dev switch');
  const hosts: Host[] = [];
  for (let i = 1; i <= count; i += 1) {
    const host = await createNamespace(t);
    const address = `10.0.0.${i}`;
    if (delayLine) {
      // A round trip passes the lines of both hosts twice.
      await start(t, [
        ...namespaceCommand(switchHost),
        delayLine,
        `${roundTripMs / 4}`,
        `port${i}`,
        'eth0',
      ]);
      for (const device of [`port${i}`, 'eth0'])
        run(switchHost, `ip link set ${device} txqueuelen 10000`);
      run(switchHost, `ip link set eth0 netns ${host.pid}`);
    } else run(switchHost, `ip link add port${i} type veth peer name eth0 netns ${host.pid}`);
    run(switchHost, `ip link set port${i} master switch up`);
    run(host, `ip address add ${address}/24 dev eth0`);
    for (const device of ['lo', 'eth0']) run(host, `ip link set ${device} up`);
    // Real packets: the kernel would hand over several in one piece, which no bridge drops.
    run(host, 'ip link set eth0 gso_max_segs 1');
    hosts.push(
      describeHost(host, address, (setting) => run(switchHost, `ip link set port${i} ${setting}`)),
    );
  }
  return [...hosts, describeHost(switchHost, '10.0.0.254', () => {})];
}

function compileDelayLine(t: Test): string {
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const program = join(folder, 'delay-line');
  execFileSync('c++', [
    '-O2',
    '-std=c++20',
    '-o',
    program,
    join(root, 'test/support/delay-line.cc'),
  ]);
  return program;
}

function describeHost(
  host: ChildProcess,
  address: string,
  setPort: (setting: string) => void,
): Host {
  return {
    address,
    commandPrefix: namespaceCommand(host),
    setLink: setPort,
    loseLargePackets: () => setPort('mtu 900'),
    limitUplink: (mbits) =>
      run(host, `tc qdisc replace dev eth0 root tbf rate ${mbits}mbit burst 32kb latency 50ms`),
    countSentBytes: () =>
      Number(
        /eth0:(?: *\d+\b){8} +(\d+)/.exec(readFileSync(`/proc/${host.pid}/net/dev`, 'utf8'))![1],
      ),
  };
}

const namespaceCommand = ({ pid }: ChildProcess): string[] => [
  'nsenter',
  `--net=/proc/${pid}/ns/net`,
];

function run(host: ChildProcess, command: string): void {
  const [program = '', ...words] = [...namespaceCommand(host), ...command.split(' ')];
  const { status, stderr } = spawnSync(program, words, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command}: ${stderr}`);
}

/** Starts an idle process in a new network namespace. */
const createNamespace = (t: Test) =>
  start(t, ['unshare', '--net', 'sh', '-c', 'echo; exec sleep infinity']);

/** Resolves when the program has printed something. */
async function start(t: Test, [program, ...args]: readonly string[]): Promise<ChildProcess> {
  const process = spawn(program!, args);
  t.teardown(() => process.kill('SIGKILL'));
  await once(process.stdout, 'data');
  return process;
}
