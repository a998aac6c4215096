/** `access` and `clients` of both kinds of network: which clients may use the orderers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, Command } from 'commander';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { withLock } from '../machine/processes.ts';
import { type Access, clientsFile, isMemberHome, networkHome } from '../network/home.ts';
import { exampleHelp, printTable } from '../terminal/output.ts';
import { type AccessKind, type ClientsNetwork, clientsCommand } from './clients.ts';

const meanings: Readonly<Record<Access, string>> = {
  owner: 'only processes of the user that runs the orderer, and of root',
  clients: 'the clients that `verbatim network clients` lists, each with its roles',
  anyone: 'every process and host that reaches the port may read, write and see the metrics',
};

export const accessCommands = <N extends ClientsNetwork>(kind: AccessKind<N>) => [
  accessCommand(kind),
  clientsCommand({ ...kind, open: () => findMemberServer(kind) ?? kind.open() }),
];

/** A member has a list of its own, and no `network.json`. */
function findMemberServer({ command }: AccessKind): ClientsNetwork | undefined {
  const home = networkHome();
  return command === 'verbatim network' && isMemberHome(home) ? { home } : undefined;
}

const accessCommand = (kind: AccessKind) =>
  new Command('access')
    .description('show or set which clients may use the orderers; no restart is needed')
    .addArgument(new Argument('[rule]', 'see below').choices(Object.keys(meanings) as Access[]))
    .addHelpText(
      'after',
      Object.entries(meanings)
        .map(([name, text]) => `\n  ${name.padEnd(9)}${text}`)
        .join(''),
    )
    .addHelpText('after', exampleHelp(`${kind.command} access clients`))
    .action(async (rule) => {
      const network = kind.open();
      if (rule !== undefined) {
        await withLock(`clients ${clientsFile(network.home)}`, () => kind.setAccess(network, rule));
        await sleep(liveFilesAgeMaxMs);
      }
      const rows = await kind.fetchAccess(network);
      if (rows.length > 0)
        printTable(rows.map(({ id, access }) => ({ id, access, meaning: meanings[access] })));
      if (network.hosts === undefined) return;
      const { setting, files, place } = kind.elsewhere;
      const copy = rule === 'clients' ? `copy ${files} ${place}, then ` : '';
      console.log(
        rule === undefined
          ? `Orderers on other machines have their rule as ${setting()}.`
          : `Orderers on other machines are not changed: on each, ${copy}set ${setting(rule)}.`,
      );
    });
