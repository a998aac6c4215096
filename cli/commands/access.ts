/** `access` and `clients` of both kinds of network, and `network tls`: which clients may use the orderers, and how they connect. */

import { setTimeout as sleep } from 'node:timers/promises';
import { Argument } from 'commander';
import { Failure } from '../../base/failure.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { withLock } from '../machine/processes.ts';
import { setTls } from '../network/access-and-tls.ts';
import {
  type Access,
  apiUrl,
  clientsFile,
  isMemberHome,
  networkHome,
  openNetwork,
} from '../network/home.ts';
import { defineCommand, exampleHelp, printTable } from '../terminal/output.ts';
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
  defineCommand(
    'access',
    'show or set which clients may use the orderers; the orderers keep running',
  )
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

export const tlsCommand = defineCommand(
  'tls',
  'turn TLS on or off for the API and the metrics of a stopped network',
)
  .option(
    '--certificate <file>',
    'certificate of the orderers, followed by those of intermediate CAs',
  )
  .option('--key <file>', 'its private key')
  .option('--ca <file>', 'certificate of its CA, unless that is a public one')
  .option('--client-ca <file>', 'CA of client certificates, for mutual TLS')
  .option('--off', 'turn TLS off')
  .addHelpText(
    'after',
    `\nFor a network on several machines, --certificate, --key and --client-ca are paths on those machines.\n${exampleHelp('verbatim network tls --certificate orderer.crt --key orderer.key --ca ca.crt')}`,
  )
  .action(async ({ off, ...flags }) => {
    const { certificate, key } = flags;
    const isComplete = certificate !== undefined && key !== undefined;
    if (off ? Object.keys(flags).length > 0 : !isComplete)
      throw new Failure('usage', 'Name --certificate and --key, or only --off.');
    await setTls(openNetwork(), isComplete ? { ...flags, certificate, key } : undefined);
    const network = openNetwork();
    const next =
      network.hosts === undefined
        ? 'Start the network with `verbatim network up`.'
        : `Orderers on other machines are not changed: each needs the new tls and api.endpoints in its orderer.json${flags.ca === undefined ? '' : ', ca.pem beside genesis.block'}, and must then be started again. The commands of this machine reach only orderers with that setting.`;
    console.log(
      `TLS is ${off ? 'off' : 'on'}, such as at ${apiUrl(network, network.orderers[0]!)}. ${next}`,
    );
  });
