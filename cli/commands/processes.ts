/** `verbatim network down | status | kill | logs`: the orderer processes of a network. */
import { Command } from 'commander';
import { findResponders, urlsOf } from '../client/installations.ts';
import { findLedgerProcess } from '../machine/orderer-folder.ts';
import { unitName } from '../machine/unit.ts';
import { fetchConfig } from '../members/channel-config.ts';
import { fetchHealth, notReadyReasons } from '../network/health.ts';
import {
  apiUrl,
  findOrdererFolders,
  type Network,
  networkHome,
  openNetwork,
  ordererHome,
} from '../network/home.ts';
import {
  exitReason,
  isRunning,
  killOrderer,
  logFile,
  stopAllOrderers,
} from '../network/orderers.ts';
import { exitCodes, Failure } from '../terminal/failure.ts';
import {
  exampleHelp,
  parseOrdererId,
  printJson,
  printLogs,
  printTable,
} from '../terminal/output.ts';

/** `withUnit` and `otherwise`: what does the work of this command on the machine of an orderer. */
function openLocalNetwork(withUnit: string, otherwise: string): Network {
  const network = openNetwork(networkHome());
  if (network.hosts === undefined) return network;
  throw new Failure(
    'configuration',
    `The orderers of this network run on other machines. On the machine of each, use \`${withUnit}\`, or ${otherwise}.`,
  );
}

/** Throws if another program, such as a service, runs some of these orderers. */
function requireNoOtherProcess({ home }: Network, ids: readonly number[]): void {
  const messages = ids.flatMap((id) => {
    const pid = findLedgerProcess(ordererHome(home, id));
    const message = `Orderer ${id} is running as process ${pid}, which \`verbatim network up\` has not started. Stop it where it was started.`;
    return pid === undefined ? [] : [message];
  });
  if (messages.length > 0) throw new Failure('failed', messages.join('\n'));
}

const down = new Command('down')
  .description('stop all orderers; the chain is kept')
  .addHelpText('after', exampleHelp('verbatim network down'))
  .action(async () => {
    const network = openLocalNetwork(`systemctl stop ${unitName('<i>')}`, 'end `verbatim start`');
    const killed = await stopAllOrderers(network);
    requireNoOtherProcess(network, findOrdererFolders(network.home));
    const note = killed.length > 0 ? ` Killed after a timeout: ${killed.join(', ')}.` : '';
    console.log(`All orderers are stopped.${note}`);
  });

const status = new Command('status')
  .description('show which orderers are running and ready, and why not')
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim network status'))
  .action(async ({ json }: { readonly json?: boolean }) => {
    const network = openNetwork(networkHome());
    const members = await findMembers(network);
    const rows = await Promise.all(members.map(({ id, url }) => fetchState(network, id, url)));
    if (json) printJson(rows);
    else printTable(rows);
    if (!rows.every(({ state }) => state === 'ready')) process.exitCode = exitCodes.failed;
  });

/** On several machines, another machine may have changed the members or moved one. */
async function findMembers(network: Network): Promise<{ id: number; url: string }[]> {
  const recorded = network.orderers.map((id) => ({ id, url: apiUrl(network, id) }));
  const urls = recorded.map(({ url }) => url);
  const config = network.hosts && (await fetchConfig(urls).catch(() => undefined));
  if (config === undefined) return recorded;
  const responders = await findResponders(urls, config.consenters);
  return config.consenters.map((member) => {
    const found = [...responders, ...recorded].find(({ id }) => id === member.id);
    return { id: member.id, url: found?.url ?? urlsOf(member, responders)[0] ?? '' };
  });
}

async function fetchState(network: Network, id: number, url: string) {
  const isStopped =
    network.hosts === undefined &&
    !isRunning(network, id) &&
    findLedgerProcess(ordererHome(network.home, id)) === undefined;
  if (isStopped) {
    return { id, state: 'stopped', url, why: exitReason(network, id).replaceAll('\n', ' ') };
  }
  const health = await fetchHealth(url);
  const state = health?.status === 'pass' ? 'ready' : 'not ready';
  return { id, state, url, why: notReadyReasons(health) };
}

const kill = new Command('kill')
  .description('end one orderer with SIGKILL, like a power failure')
  .argument('<orderer>', 'number of the orderer', parseOrdererId)
  .addHelpText('after', exampleHelp('verbatim network kill 1'))
  .action((id: number) => {
    const withUnit = `systemctl kill --signal=KILL ${unitName(id)}`;
    const network = openLocalNetwork(withUnit, 'send SIGKILL to the process of the orderer');
    if (!killOrderer(network, id)) {
      requireNoOtherProcess(network, [id]);
      throw new Failure('failed', `Orderer ${id} is not running.`);
    }
    console.log(`Orderer ${id} was killed. Start it again with \`verbatim network up\`.`);
  });

const logs = new Command('logs')
  .description('show the last lines of the logs')
  .argument('[orderer]', 'number of the orderer (default: all)', parseOrdererId)
  .option('-f, --follow', 'continue with new lines')
  .addHelpText('after', exampleHelp('verbatim network logs 2 --follow'))
  .action(async (id: number | undefined, { follow }: { readonly follow?: boolean }) => {
    const withUnit = `journalctl --unit ${unitName(id ?? '<i>')} --output cat`;
    const network = openLocalNetwork(withUnit, 'read the output of `verbatim start`');
    const ids = id === undefined ? network.orderers : [id];
    for (const id of ids) {
      const isOfOther = !isRunning(network, id) && findLedgerProcess(ordererHome(network.home, id));
      if (isOfOther) console.error(`Another program runs orderer ${id}, and has its current log.`);
    }
    await printLogs(
      ids.map((id) => logFile(network, id)),
      follow,
    );
  });

export const processCommands = [down, status, kill, logs];
