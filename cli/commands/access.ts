/** `verbatim network access | clients | tls`: which clients may use the orderers, and how they connect. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, Command, InvalidArgumentError } from 'commander';
import { anyoneName, type ClientEntry, hashToken } from '../../api/access/client-list.ts';
import { type Role, roles } from '../../api/access/roles.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { fetchReport } from '../client/installations.ts';
import { withLock } from '../machine/processes.ts';
import { unitHome } from '../machine/unit.ts';
import {
  type Access,
  findConfigured,
  loadSettings,
  setAccess,
  setTls,
  type TlsFlags,
} from '../network/access-and-tls.ts';
import { createToken, hasOrderersEntry, readClients, writeClients } from '../network/clients.ts';
import { apiUrl, clientsFile, type Network, networkHome, openNetwork } from '../network/home.ts';
import { readSettings } from '../network/orderer-settings.ts';
import { Failure } from '../terminal/failure.ts';
import { exampleHelp, integerParser, printJson, printTable } from '../terminal/output.ts';

const meanings: Readonly<Record<Access, string>> = {
  owner: 'only processes of the user that runs the orderer, and of root',
  clients: 'the clients that `verbatim network clients` lists, each with its roles',
  anyone: 'every process and host that reaches the port may read, write and see the metrics',
};

async function readAccess(network: Network): Promise<{ id: number; access: Access }[]> {
  const read = async (id: number) => {
    const { api } = loadSettings(network, id, await readSettings(network, id));
    return { id, access: api.access };
  };
  return Promise.all(findConfigured(network).map(read));
}

/** The folders of a network on several machines are only models: its orderers report their rules. */
async function fetchAccess(network: Network): Promise<{ id: number; access: Access }[]> {
  const reports = await Promise.all(network.orderers.map((id) => fetchReport(apiUrl(network, id))));
  return reports.flatMap((report) =>
    report.kind === 'reported'
      ? [{ id: report.installation.id, access: report.installation.access }]
      : [],
  );
}

const access = new Command('access')
  .description('show or set which clients may use the orderers; no restart is needed')
  .addArgument(new Argument('[rule]', 'see below').choices(Object.keys(meanings)))
  .addHelpText(
    'after',
    Object.entries(meanings)
      .map(([name, text]) => `\n  ${name.padEnd(9)}${text}`)
      .join(''),
  )
  .addHelpText('after', exampleHelp('verbatim network access clients'))
  .action(async (rule: Access | undefined) => {
    const network = openNetwork(networkHome());
    if (rule !== undefined) {
      await withLock(`clients ${clientsFile(network.home)}`, () => setAccess(network, rule));
      await sleep(liveFilesAgeMaxMs);
    }
    const rows = await (network.hosts === undefined ? readAccess : fetchAccess)(network);
    if (rows.length > 0) printTable(rows.map((row) => ({ ...row, meaning: meanings[row.access] })));
    if (network.hosts === undefined) return;
    const copy =
      rule === 'clients' ? 'copy clients.json and orderers.token beside genesis.block, then ' : '';
    console.log(
      rule === undefined
        ? 'Orderers on other machines have their rule as api.access in their orderer.json.'
        : `Orderers on other machines are not changed: on each, ${copy}set "access": "${rule}" under "api" in orderer.json.`,
    );
  });

type FileFlag = { readonly file?: string };

const fileOption = [
  '--file <path>',
  'the file of clients (default: clients.json of the network)',
] as const;

const findFile = ({ file }: FileFlag): string =>
  file === undefined ? clientsFile(openNetwork(networkHome()).home) : resolve(file);

/** When it resolves, the orderers that read this file use the change. */
async function changeClients(
  flags: FileFlag,
  change: (entries: Map<string, ClientEntry>) => void,
): Promise<void> {
  const file = findFile(flags);
  await withLock(`clients ${file}`, async () => {
    const entries = readClients(file);
    change(entries);
    await writeClients(file, entries);
  });
  await sleep(liveFilesAgeMaxMs);
  if (flags.file !== undefined) return;
  const network = openNetwork(networkHome());
  if (network.hosts !== undefined) {
    console.error(
      `The change has no effect until ${file} is copied to the machine of each orderer, beside genesis.block (with the unit: \`install -o verbatim -m 600 clients.json ${unitHome}/\`). No restart is needed.`,
    );
  } else if (
    (await readAccess(network).catch(() => [])).some(({ access }) => access !== 'clients')
  ) {
    console.error(
      'The orderers do not use this list yet: `verbatim network access clients` turns it on.',
    );
  }
}

function parseRoles(text: string, previous: readonly Role[] = []): Role[] {
  const named = text.split(',') as Role[];
  if (named.every((role) => roles.includes(role))) return [...new Set([...previous, ...named])];
  throw new InvalidArgumentError(`The roles are ${roles.join(', ')}.`);
}

type AddFlags = FileFlag & {
  readonly role: readonly Role[];
  readonly commonName?: string;
  readonly requestsPerSecond?: number;
  readonly replace?: true;
};

const add = new Command('add')
  .description('add a client, and print its token; only the hash of the token is stored')
  .argument('<name>', `its name; "${anyoneName}" stands for clients without credentials`)
  .requiredOption(
    '--role <roles>',
    'reader; writer, which also submits data that the orderer signs; operator, which also reads the metrics',
    parseRoles,
  )
  .option(
    '--common-name <name>',
    'it has a client certificate with this common name, and gets no token',
  )
  .option('--requests-per-second <n>', 'its own rate limit; 0 for none', integerParser(0, 1e9))
  .option('--replace', 'replace a client of this name; its previous token no longer works')
  .option(...fileOption)
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim network clients add billing --role writer > billing.token',
      'verbatim network clients add audit --role reader --common-name audit.example.com',
      'verbatim network clients add anyone --role reader',
    ),
  )
  .action(async (name: string, flags: AddFlags) => {
    const { role, commonName, requestsPerSecond, replace } = flags;
    const token = name === anyoneName || commonName !== undefined ? undefined : createToken();
    await changeClients(flags, (entries) => {
      if (entries.has(name) && !replace)
        throw new Failure('failed', `Client "${name}" exists. --replace replaces it.`);
      entries.set(name, {
        roles: role,
        ...(token !== undefined && { tokenSha256: hashToken(token) }),
        ...(commonName !== undefined && { commonName }),
        ...(requestsPerSecond !== undefined && { requestsPerSecond }),
      });
    });
    if (token !== undefined) console.log(token);
    const note = token === undefined ? '' : ' Its token is not shown again.';
    console.error(`Client "${name}" has the role ${role.join(' and ')}.${note}`);
  });

const remove = new Command('remove')
  .description('remove a client; its next request is rejected, and its streams end')
  .argument('<name>', 'its name')
  .option(...fileOption)
  .addHelpText('after', exampleHelp('verbatim network clients remove billing'))
  .action(async (name: string, flags: FileFlag) => {
    await changeClients(flags, (entries) => {
      if (entries.delete(name)) return;
      const names = [...entries.keys()].join(', ') || 'none';
      throw new Failure('failed', `There is no client ${JSON.stringify(name)}. Clients: ${names}.`);
    });
    console.log(`Client "${name}" was removed.`);
    if (flags.file === undefined && !hasOrderersEntry(networkHome()))
      console.error(
        "The orderers cannot read each other's API now. docs/access.md shows how to replace their token.",
      );
  });

const list = new Command('list')
  .description('list the clients with their roles')
  .option('--json', 'print JSON')
  .option(...fileOption)
  .addHelpText('after', exampleHelp('verbatim network clients list'))
  .action((flags: FileFlag & { readonly json?: true }) => {
    const file = findFile(flags);
    if (flags.file !== undefined && !existsSync(file))
      throw new Failure('configuration', `${file} is missing.`);
    const entries = [...readClients(file)];
    if (flags.json) return printJson(entries.map(([name, entry]) => ({ name, ...entry })));
    if (entries.length === 0)
      return console.log('There are no clients. `verbatim network clients add` adds one.');
    printTable(
      entries.map(([name, { roles, tokenSha256, commonName, requestsPerSecond }]) => ({
        name,
        roles: roles.join(','),
        credentials:
          [tokenSha256 && 'token', commonName && `certificate ${JSON.stringify(commonName)}`]
            .filter(Boolean)
            .join(', ') || 'none',
        requestsPerSecond: requestsPerSecond === 0 ? 'no limit' : (requestsPerSecond ?? 'default'),
      })),
    );
  });

const clients = new Command('clients')
  .description('list, add and remove the clients of the API, with their tokens and roles')
  .addHelpText('after', exampleHelp('verbatim network clients add billing --role writer'))
  .addCommand(list, { isDefault: true })
  .addCommand(add)
  .addCommand(remove);

const tls = new Command('tls')
  .description('turn TLS on or off for the API and the metrics of a stopped network')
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
  .action(async ({ off, ...flags }: Partial<TlsFlags> & { readonly off?: true }) => {
    const { certificate, key } = flags;
    const isComplete = certificate !== undefined && key !== undefined;
    if (off ? Object.keys(flags).length > 0 : !isComplete)
      throw new Failure('usage', 'Name --certificate and --key, or only --off.');
    const { home } = openNetwork(networkHome());
    await setTls(openNetwork(home), isComplete ? { ...flags, certificate, key } : undefined);
    const network = openNetwork(home);
    const next =
      network.hosts === undefined
        ? 'Start the network with `verbatim network up`.'
        : `Orderers on other machines are not changed: each needs the new tls and api.endpoints in its orderer.json${flags.ca === undefined ? '' : ', ca.pem beside genesis.block'}, and a restart. The commands of this machine reach only orderers with that setting.`;
    console.log(
      `TLS is ${off ? 'off' : 'on'}, such as at ${apiUrl(network, network.orderers[0]!)}. ${next}`,
    );
  });

export const accessCommands = [access, clients, tls];
