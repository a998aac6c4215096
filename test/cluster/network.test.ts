import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import t from 'tap';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { findRunningPid } from '../../cli/machine/processes.ts';
import { ordererHome } from '../../cli/network/home.ts';
import { commandLine, verbatim } from '../networks/command-line.ts';
import { reservePlace } from '../networks/network.ts';
import { allowedCores } from '../support/allowed-cores.ts';

/** Runs `npm start` in a process group of its own, like a terminal that can be closed. */
function openTerminal(environment: Readonly<Record<string, string>>) {
  const env = { ...process.env, ...environment };
  const child = spawn(process.execPath, [commandLine, 'network', 'start'], {
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const ready = async (): Promise<void> => {
    for await (const line of createInterface(child.stdout)) if (line.startsWith('Ctrl-C')) return;
  };
  const close = async (): Promise<unknown> => {
    child.stdout.destroy();
    process.kill(-child.pid!, 'SIGHUP');
    return (await exited)[0];
  };
  return { ready: ready(), close };
}

/** The lines of each metric of an orderer, by name. */
async function metricsOf(port: number): Promise<Map<string, string[]>> {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const parts = text.split(/^# HELP /m).slice(1);
  return new Map(
    parts.map((part) => [part.split(' ', 1)[0]!, part.trimEnd().split('\n').slice(2)]),
  );
}

/** Dashboards and alerts of operators name these metrics. */
const releasedMetrics = `
  height oldest_block view is_primary is_changing_view is_recovering is_catching_up
  sequences_in_flight pool_envelopes pool_bytes batches_total sequences_total envelopes_total
  slow_primaries_total check_passes disk_wait_seconds evidence peer_connected peer_lag_blocks
  suspicions_total connections_total connection_ends_total disconnects_total rdma_errors_total
  offences_total strangers_refused_total card_alarms_total frames_read_total
  payload_passed_over_total certify_seconds disk_free_bytes disk_total_bytes file_reload_failed
  setting_ignored clients_digest requests_denied_total certificate_expiry_timestamp_seconds`
  .trim()
  .split(/\s+/);

t.test('network: the chain continues after a crash, and after a restart', async (t) => {
  const environment = { ...(await reservePlace(t)).environment, VERBATIM_LOG_LEVEL: 'debug' };
  /** Runs a command, expects that it succeeds, and returns its output. */
  const run = async (args: string, input?: string): Promise<string> => {
    const { code, stdout, stderr } = await verbatim(args.split(' '), environment, input);
    t.equal(code, 0, `${args}: ${stderr}`);
    return stdout;
  };

  const binding = { ...environment, VERBATIM_BIND_TO_CORE: 'true' };
  t.match(await verbatim(['network', 'up'], binding), { code: 0 });
  t.match(await run('submit', 'one'), /block 1, index 0/);

  const cores = allowedCores('self');
  const areBound = cores.length === 2 || cores.length === 3;
  const pidOf = (id: number) =>
    findRunningPid(pidFileIn(ordererHome(environment.VERBATIM_HOME, id)))!;
  t.strictSame(
    [1, 2, 3, 4].map(pidOf).map(allowedCores),
    [0, 1, 2, 3].map((index) => (areBound ? [cores[index % cores.length]] : cores)),
    'with bindToCore, four orderers divide two or three cores among them, and leave more to Linux',
  );
  const confinedThreads = readdirSync(`/proc/${pidOf(1)}/task`).filter(
    (thread) => allowedCores(Number(thread)).length < cores.length,
  );
  t.equal(confinedThreads.length, areBound ? 2 : 0, 'only the main and journal threads');

  const metrics = await metricsOf(Number(environment.VERBATIM_BASE_PORT) + 100);
  t.strictSame(
    releasedMetrics.filter((name) => !metrics.has(`verbatim_${name}`)),
    [],
  );
  t.match(metrics.get('verbatim_height'), ['verbatim_height 2']);
  t.match(metrics.get('verbatim_peer_connected'), [/\{peer="2"\} 1$/, /"3"\} 1$/, /"4"\} 1$/]);

  await run('network kill 1');
  const receiptOutput = await run('submit', 'two');
  t.match(receiptOutput, /block 2, index 0/, 'the others continue');
  t.match(await run('network logs 2'), /"orderer":1,.*"reason":"[^"]*not connected"/);
  const status = await verbatim(['network', 'status'], environment);
  const warning = /^1 +stopped.*one more fails\. Orderer 1 did not respond/ms;
  t.match(status, { code: 1, stdout: warning });

  t.match(await run('network up'), /^Ready: 1$/m);
  t.strictSame(allowedCores(pidOf(1)), cores, 'by default, an orderer keeps all cores');
  await run('submit', 'three');
  await run('network down');
  const terminal = openTerminal(environment);
  await terminal.ready;
  t.match(await run('submit', 'four'), /block 4, index 0/, 'the same chain');

  const receipt = await run(`get receipt ${receiptOutput.slice(0, 64)}`);
  t.match(await run('verify receipt', receipt), /block 2, index 0: \d of 4 signatures valid/);
  t.match(await run('verify chain'), /^5 blocks valid/);
  t.equal(await terminal.close(), 0, 'all orderers stop when the terminal is closed');
  t.match(await verbatim(['network', 'status'], environment), { stdout: /^4 +stopped/m });
  t.match(await run('scrub'), /Orderer 4: 5 blocks, 0 damaged/);
});

t.test('network: a single orderer keeps all cores', async (t) => {
  const environment = { ...(await reservePlace(t)).environment, VERBATIM_BIND_TO_CORE: 'true' };
  t.match(await verbatim(['network', 'up', '--orderers', '1'], environment), { code: 0 });
  // Its settings have the addresses of sixteen orderers.
  const pid = findRunningPid(pidFileIn(ordererHome(environment.VERBATIM_HOME, 1)))!;
  t.strictSame(allowedCores(pid), allowedCores('self'));
});
