/** `down | status | kill | logs` of `verbatim network` and of `verbatim fabric network`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { exitCodes, Failure } from '../../base/failure.ts';
import { logFileIn, pidFileIn } from '../machine/launch.ts';
import { idsUpTo, orderersMax, requireMember } from '../machine/network-file.ts';
import { signalProcess } from '../machine/processes.ts';
import { describeProviders, isReady, type OrdererState } from '../supervisor/orderer-state.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';
import { defineCommand, printJson, printTable } from '../terminal/output.ts';

type NetworkKind = {
  /** The command that these belong to, such as `verbatim network`. */
  readonly command: string;
  /** Throws a Failure if there is no such network. */
  open(): Supervisor;
  /** A row of `status` for each orderer. */
  fetchRows(): Promise<readonly Pick<OrdererState, 'state' | 'why' | 'providers'>[]>;
  /** Lines below the table of `status`. */
  fetchNotes(): Promise<readonly string[]>;
  /** Advice on how to do the same by hand on the machine of an orderer. */
  adviseElsewhere?(name: 'down' | 'kill' | 'logs', id: number | '<i>'): string;
};

function counterFolder({ network }: Supervisor, id: number): string {
  const folder = network.counters.folder(id);
  if (existsSync(folder)) return folder;
  throw new Failure(
    'failed',
    `Orderer ${id} has no counter. Only the fault model hybrid uses one.`,
  );
}

export function processCommands(kind: NetworkKind) {
  const { command } = kind;

  const parseId = (text: string): number => requireMember(kind.open().network, Number(text));

  function openLocal(name: 'down' | 'kill' | 'logs', id?: number): Supervisor {
    const supervisor = kind.open();
    const { hosts } = supervisor.network;
    if (hosts === undefined) return supervisor;
    const advice = kind.adviseElsewhere?.(name, id ?? '<i>') ?? `They are ${hosts.join(', ')}.`;
    throw new Failure(
      'configuration',
      `The orderers of this network run on other machines. ${advice}`,
    );
  }

  function requireNoOtherProcess(supervisor: Supervisor, ids: readonly number[]): void {
    const messages = ids.flatMap((id) => {
      const pid = supervisor.findOtherProcess(id);
      const message = `Orderer ${id} is running as process ${pid}, which \`${command} up\` has not started. Stop it where it was started.`;
      return pid === undefined ? [] : [message];
    });
    if (messages.length > 0) throw new Failure('failed', messages.join('\n'));
  }

  const down = defineCommand(
    'down',
    'stop all orderers and counters; the chain is kept',
    `${command} down`,
  ).action(async () => {
    const supervisor = openLocal('down');
    const killed = await supervisor.stop();
    requireNoOtherProcess(supervisor, idsUpTo(orderersMax));
    const note = killed.length > 0 ? ` Killed after a timeout: ${killed.join(', ')}.` : '';
    console.log(`All orderers are stopped.${note}`);
  });

  const status = defineCommand(
    'status',
    'show which orderers are running and ready, and why not',
    `${command} status`,
  )
    .option('--json', 'print JSON')
    .action(async ({ json }) => {
      const states = await kind.fetchRows();
      const rows = states.map((row) => ({ ...row, why: row.why.replaceAll('\n', ' ') }));
      if (json) printJson(rows);
      else
        printTable(
          rows.map(({ providers, why, ...row }) => ({
            ...row,
            ...(providers && { provider: describeProviders(providers) }),
            why,
          })),
        );
      if (!json) console.log(`\n${(await kind.fetchNotes()).join('\n')}`);
      if (!rows.every(isReady)) process.exitCode = exitCodes.failed;
    });

  const kill = defineCommand(
    'kill',
    'end one orderer with SIGKILL, like a power failure',
    `${command} kill 1`,
  )
    .argument('<orderer>', 'number of the orderer', parseId)
    .option('--counter', 'end its trusted counter instead')
    .action((id, { counter }) => {
      const supervisor = openLocal('kill', id);
      if (counter) {
        if (!signalProcess(pidFileIn(counterFolder(supervisor, id)), 'SIGKILL'))
          throw new Failure('failed', `Counter ${id} is not running.`);
        return console.log(`Counter ${id} was killed. Start it again with \`${command} up\`.`);
      }
      if (!supervisor.signal(id, 'SIGKILL')) {
        requireNoOtherProcess(supervisor, [id]);
        throw new Failure('failed', `Orderer ${id} is not running.`);
      }
      console.log(`Orderer ${id} was killed. Start it again with \`${command} up\`.`);
    });

  const logs = defineCommand(
    'logs',
    'show the last lines of the logs',
    `${command} logs 2 --follow`,
  )
    .argument('[orderer]', 'number of the orderer (default: all)', parseId)
    .option('--counter', 'those of the trusted counters')
    .option('-f, --follow', 'continue with new lines')
    .action(async (id, { follow, counter }) => {
      const supervisor = openLocal('logs', id);
      const ids = id === undefined ? supervisor.network.orderers : [id];
      for (const id of ids.filter((id) => supervisor.findOtherProcess(id)))
        console.error(`Another program runs orderer ${id}, and has its current log.`);
      const files = ids.map((id) =>
        counter ? logFileIn(counterFolder(supervisor, id)) : supervisor.logFile(id),
      );
      const args = ['-n', '20', ...(follow ? ['-F'] : []), ...files];
      await once(spawn('tail', args, { stdio: 'inherit' }), 'close');
    });

  return [down, status, kill, logs];
}
