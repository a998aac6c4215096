import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { throwFailures } from '../../base/failure.ts';
import { findNodeProcesses } from '../../cli/machine/processes.ts';
import { fetchHealth, notReadyReasons } from '../../cli/network/health.ts';
import {
  apiPort,
  apiUrl,
  type Network,
  networkFile,
  openNetwork,
  ordererHome,
} from '../../cli/network/home.ts';
import { fetchChannelState, supervise } from '../../cli/network/orderers.ts';
import { Supervisor } from '../../cli/supervisor/supervisor.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const launchOptions = { detached: true, program: join(import.meta.dirname, 'fake-orderer.js') };

/** Creates a network whose orderers are `fake-orderer.ts`: without keys, chain and journals. */
async function createFakeNetwork(
  t: Test,
  faults: Readonly<Record<number, string>> = {},
): Promise<Network> {
  const home = await makeTempFolder(t);
  const basePort = await reserveBasePort(t);
  writeFileSync(
    networkFile(home),
    JSON.stringify({ channel: 'main', basePort, orderers: [1, 2, 3, 4] }),
  );
  const network = openNetwork(home);
  for (const id of network.orderers) {
    const api = { listen: `127.0.0.1:${apiPort(network, id)}` };
    mkdirSync(ordererHome(home, id));
    writeFileSync(join(ordererHome(home, id), 'orderer.json'), JSON.stringify({ api }));
    writeFileSync(join(ordererHome(home, id), 'fault'), faults[id] ?? '');
  }
  t.teardown(() => {
    for (const id of network.orderers) supervise(network).signal(id, 'SIGKILL');
  });
  return network;
}

const running = (network: Network) =>
  network.orderers.filter((id) => supervise(network).isRunning(id));

t.test('start: reports an orderer without a folder, and starts the others', async (t) => {
  const network = await createFakeNetwork(t);
  rmSync(ordererHome(network.home, 3), { recursive: true });
  await t.rejects(supervise(network).launch(network.orderers, launchOptions), {
    message: /orderer 3 is missing.*`verbatim network replace 3`/,
  });
  t.strictSame(running(network), [1, 2, 4]);
});

t.test('start and stop: starts each stopped orderer once, and stops all', async (t) => {
  const network = await createFakeNetwork(t);
  const both = await Promise.all([
    supervise(network).launch(network.orderers, launchOptions),
    supervise(network).launch(network.orderers, launchOptions),
  ]);
  t.strictSame(both.flat(), [1, 2, 3, 4], 'two concurrent calls start each orderer once');
  await supervise(network).waitUntilReady([1, 2, 3, 4]);
  t.ok(supervise(network).signal(2, 'SIGKILL'));
  while (supervise(network).isRunning(2)) await sleep(5);
  t.notOk(supervise(network).signal(2, 'SIGKILL'));
  t.strictSame(running(network), [1, 3, 4]);
  t.strictSame(await supervise(network).launch(network.orderers, launchOptions), [2]);
  await supervise(network).waitUntilReady([2]);
  t.strictSame(await supervise(network).stop(), [], 'no orderer had to be killed');
  t.strictSame(running(network), []);
});

t.test('start: shows the error output of an orderer that exits during its start', async (t) => {
  const network = await createFakeNetwork(t, { 3: 'fail' });
  await supervise(network).launch(network.orderers, launchOptions);
  while (supervise(network).isRunning(3)) await sleep(5);
  await supervise(network).launch(network.orderers, launchOptions);
  await t.rejects(
    supervise(network).waitUntilReady([3]),
    /Orderer 3 exited .*:\ncannot open the journal$/,
  );
});

t.test('start: says why an orderer gives no response', async (t) => {
  const network = await createFakeNetwork(t);
  const silent = await fetchChannelState(apiUrl(network, 1), 1);
  t.match(silent.why, /^no response: connect ECONNREFUSED/);
  t.equal(silent.deadEnd, undefined, 'it may still start');
  // `fetch` refuses this port without connecting to it.
  const { deadEnd } = await fetchChannelState('http://127.0.0.1:10080', 2);
  t.match(deadEnd, /^Orderer 2 .*port 10080/);
});

t.test('start: reports why an orderer is not ready in time', async (t) => {
  const network = await createFakeNetwork(t, { 1: 'unready' });
  await supervise(network).launch(network.orderers, launchOptions);
  while ((await fetchHealth(apiUrl(network, 1))) === undefined) await sleep(5);
  await t.rejects(supervise(network).waitUntilReady([1], 0), /after 0 s: quorum: .* to 2/);
  t.equal(notReadyReasons(undefined), 'no response');
});

t.test('start: an error that is no Failure ends the command with exit code 1', async (t) => {
  const network = await createFakeNetwork(t);
  await supervise(network).launch([1], launchOptions);
  const fetchState = () => Promise.reject(new Error('block 0 is empty'));
  const supervisor = new Supervisor({ ...supervise(network).network, fetchState });
  await t.rejects(supervisor.waitUntilReady([1]), { message: 'block 0 is empty', exitCode: 1 });
});

/** Another program on the API port of these orderers. */
async function occupyPorts(t: Test, network: Network, ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    const other = createServer().listen(apiPort(network, id), '127.0.0.1');
    await once(other, 'listening');
    t.teardown(() => other.close());
  }
}

t.test('start: reports a port in use, and starts the others', async (t) => {
  const network = await createFakeNetwork(t);
  await occupyPorts(t, network, [2]);
  const message = new RegExp(`^Port ${apiPort(network, 2)} is in use`);
  await t.rejects(supervise(network).launch(network.orderers, launchOptions), { message });
  t.strictSame(running(network), [1, 3, 4]);
});

t.test('start: starts nothing if ports in use leave no quorum', async (t) => {
  const network = await createFakeNetwork(t);
  await occupyPorts(t, network, [2, 3]);
  await t.rejects(
    supervise(network).launch(network.orderers, launchOptions),
    /^Port \d+ is in use/,
  );
  t.strictSame(running(network), [], 'so that other ports can be chosen');
});

t.test('start: an orderer that cannot write to its disk does not stop the others', async (t) => {
  const network = await createFakeNetwork(t, { 3: 'fail' });
  mkdirSync(supervise(network).logFile(1));
  const { failures } = await supervise(network).start(network.orderers, launchOptions);
  t.match(failures.get(1), { message: /^Orderer 1 .*not started: EISDIR/, exitCode: 3 });
  t.match(failures.get(3), { message: /Orderer 3 exited .*:\ncannot open/ });
  rmdirSync(supervise(network).logFile(1));
  const next = await supervise(network).start(network.orderers, launchOptions);
  t.strictSame([next.started, [...next.failures.keys()]], [[1], [3]]);
  t.strictSame(running(network), [1, 2, 4]);
  t.throws(() => throwFailures(next.failures.values()), /Orderer 3 exited/);
  t.equal(supervise(network).exitReason(3), 'cannot open the journal');
  t.match(supervise(network).exitReason(9), /folder of orderer 9 .*miss/);
});

t.test('start: kills an orderer if its pid file cannot be written', async (t) => {
  const network = await createFakeNetwork(t);
  const { home } = network;
  mkdirSync(join(ordererHome(home, 1), 'pid.new'));
  await t.rejects(supervise(network).launch(network.orderers, launchOptions), {
    message: /^Orderer 1 .*not started: EISDIR/,
  });
  // A killed process needs a moment to exit.
  while (findNodeProcesses(ordererHome(home, 1)).length > 0) await sleep(5);
  rmdirSync(join(ordererHome(home, 1), 'pid.new'));
  t.strictSame(await supervise(network).launch(network.orderers, launchOptions), [1]);
  await supervise(network).waitUntilReady();
});

/** Runs a network in the foreground of another process. `until` waits for text in its output. */
function startForeground(t: Test, home: string, port: number) {
  const program = join(import.meta.dirname, 'fake-network.js');
  const child = spawn(process.execPath, [program, home, String(port)]);
  t.teardown(() => child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (text) => {
      output += text;
    });
  }
  const waitForOutput = async (words: string): Promise<void> => {
    while (!output.includes(words) && child.exitCode === null) await sleep(5);
    t.match(output, words);
  };
  return { child, until: waitForOutput, output: () => output, ended: endOf(child) };
}

async function endOf(child: ChildProcess): Promise<unknown> {
  return (await once(child, 'close'))[0];
}

t.test('foreground: creates, starts and watches a network, and stops it on Ctrl-C', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const port = await reserveBasePort(t);
  const first = startForeground(t, home, port);
  await first.until('Ctrl-C stops');
  await first.until(join(root, 'deploy/bin'));
  const network = openNetwork(home);
  t.strictSame(running(network), [1, 2, 3, 4]);

  const second = startForeground(t, home, port);
  await second.until('another terminal');
  t.equal(await second.ended, 1);

  appendFileSync(supervise(network).logFile(4), '{"message":"busy"}\ndisk failure\n');
  supervise(network).signal(4, 'SIGKILL');
  await first.until('Orderer 4 has exited. Start');
  await first.until('disk failure');
  await supervise(network).launch(network.orderers, launchOptions);
  await first.until('Orderer 4 is running');
  first.child.kill('SIGINT');
  t.equal(await first.ended, 0);
  t.strictSame(running(network), [], 'including the one started by another command');
});

t.test('foreground: uses running orderers, and ends when they are stopped elsewhere', async (t) => {
  const network = await createFakeNetwork(t);
  await supervise(network).launch(network.orderers, launchOptions);
  const { until, output, ended } = startForeground(t, network.home, network.basePort);
  await until('4 orderers are ready');
  await supervise(network).stop();
  await until('All orderers have exited');
  t.notMatch(output(), 'Start it again', 'they were stopped on purpose');
  t.equal(await ended, 0);
});
