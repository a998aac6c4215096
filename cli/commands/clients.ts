/** `clients list | add | remove` of both kinds of network: the clients, with their tokens and roles. */
import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError, Option } from 'commander';
import { anyoneName, type ClientEntry, keyNamePrefix } from '../../api/access/client-list.ts';
import { type Role, roles } from '../../api/access/roles.ts';
import { exitCodes, Failure } from '../../base/failure.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { withLock } from '../machine/processes.ts';
import { runRepeatably } from '../machine/unfinished-command.ts';
import type { AccessRow } from '../network/access-and-tls.ts';
import {
  createToken,
  credentialsOfToken,
  hasOrderersEntry,
  readClients,
  renewToken,
  writeClients,
} from '../network/clients.ts';
import { type Access, clientsFile, tokenFile } from '../network/home.ts';
import { requireDestination } from '../ssh/connection.ts';
import { defineCommand, integerParser, printJson, printTable } from '../terminal/output.ts';

export type ClientsNetwork = {
  readonly home: string;
  readonly hosts?: readonly string[];
  readonly ssh?: object;
};

/** What differs between `verbatim network` and `verbatim fabric network`. */
export type AccessKind<N extends ClientsNetwork = ClientsNetwork> = {
  readonly command: string;
  open(): N;
  /** The URLs of its orderers' REST interfaces, as far as this machine knows them. */
  findUrls(): readonly string[];
  setAccess(network: N, access: Access): Promise<void>;
  fetchAccess(network: N): Promise<readonly AccessRow[]>;
  /** Gives the list to the named machines, or to all. Undefined for a kind without `--ssh`. */
  copyBySsh?(home: string, machines?: readonly string[]): Promise<void>;
  /** For the steps on other machines: the setting, the files that `clients` needs, and their place. */
  readonly elsewhere: {
    setting(rule?: Access): string;
    readonly files: string;
    readonly place: string;
  };
};

type FileFlag = { readonly file?: string; readonly ssh?: readonly string[] };

const sshOption = (kind: AccessKind) =>
  new Option(
    '--ssh <machines...>',
    'copy the list there (default: to the machines installed with --ssh)',
  )
    .conflicts('file')
    .hideHelp(kind.copyBySsh === undefined);

const fileOption = [
  '--file <path>',
  'the file of clients (default: clients.json of the network)',
] as const;

const findFile = (kind: AccessKind, { file }: FileFlag): string =>
  file === undefined ? clientsFile(kind.open().home) : resolve(file);

/** When it resolves, the orderers that read this file use the change. */
async function changeClients(
  kind: AccessKind,
  flags: FileFlag,
  change: (entries: Map<string, ClientEntry>) => void | Promise<void>,
): Promise<void> {
  const file = findFile(kind, flags);
  flags.ssh?.forEach(requireDestination);
  const isCopied = kind.copyBySsh && flags.file === undefined && (flags.ssh ?? kind.open().ssh);
  try {
    await withLock(`clients ${file}`, async () => {
      const entries = readClients(file);
      await change(entries);
      await writeClients(file, entries);
    });
  } finally {
    // Also if the change is refused: an interrupted command may have made it only here.
    if (isCopied) await kind.copyBySsh?.(kind.open().home, flags.ssh).catch(reportAndContinue);
  }
  await sleep(liveFilesAgeMaxMs);
  if (flags.file !== undefined || isCopied) return;
  const network = kind.open();
  if (network.hosts !== undefined) {
    console.error(
      `The change has no effect until ${file} is copied to the machine of each orderer, ${kind.elsewhere.place}. No restart is needed.`,
    );
  } else if (
    (await kind.fetchAccess(network).catch(() => [])).some(({ access }) => access !== 'clients')
  ) {
    console.error(
      `The orderers do not use this list yet: \`${kind.command} access clients\` turns it on.`,
    );
  }
}

/** The record is beside the list, because `--file` needs no network. */
function changeRepeatably(
  kind: AccessKind,
  flags: FileFlag,
  words: string,
  run: Parameters<typeof runRepeatably<true, void>>[2],
): Promise<void> {
  const file = findFile(kind, flags);
  return runRepeatably(dirname(file), `clients ${words} in ${basename(file)}`, run);
}

/** A new token is still printed, because the machines that were reached accept it. */
function reportAndContinue(error: Error): void {
  console.error(error.message);
  process.exitCode = error instanceof Failure ? error.exitCode : exitCodes.failed;
}

function parseRoles(text: string, previous: readonly Role[] = []): Role[] {
  const named = text.split(',') as Role[];
  if (named.every((role) => roles.includes(role))) return [...new Set([...previous, ...named])];
  throw new InvalidArgumentError(`The roles are ${roles.join(', ')}.`);
}

const addCommand = (kind: AccessKind) =>
  defineCommand(
    'add',
    'add a client, and print its token; only the hash of the token is stored',
    `${kind.command} clients add billing --role writer > billing.token`,
    `${kind.command} clients add audit --role reader --common-name audit.example.com`,
    `${kind.command} clients add anyone --role reader`,
  )
    .argument('<name>', `its name; "${anyoneName}" stands for clients without credentials`)
    .requiredOption(
      '--role <roles>',
      'auditor, which reads only log checkpoints, tiles, configs and the policy; reader; writer, which also submits data that the orderer signs; operator, which also reads the metrics; administrator, which adds and removes channels',
      parseRoles,
    )
    .option(
      '--common-name <name>',
      'it has a client certificate with this common name, and gets no token',
    )
    .addOption(
      new Option(
        '--text-token',
        'for programs behind an HTTP proxy: they send this token as text, so a lying orderer can use it at the others',
      ).conflicts('commonName'),
    )
    .addOption(new Option('--key-token').conflicts(['commonName', 'textToken']).hideHelp())
    .option('--requests-per-second <n>', 'its own rate limit; 0 for none', integerParser(0, 1e9))
    .option('--replace', 'replace a client of this name; its previous token no longer works')
    .addOption(sshOption(kind))
    .option(...fileOption)
    .action((name, flags) =>
      changeRepeatably(kind, flags, `add ${name}`, async (wasInterrupted, begin) => {
        const { role, commonName, requestsPerSecond, replace } = flags;
        const token =
          name === anyoneName || commonName !== undefined
            ? undefined
            : createToken({ isText: flags.textToken === true });
        await changeClients(kind, flags, async (entries) => {
          // An interrupted command has not printed the token of its entry.
          if (entries.has(name) && !replace && !wasInterrupted)
            throw new Failure('failed', `Client "${name}" exists. --replace replaces it.`);
          await begin(true);
          entries.set(name, {
            roles: role,
            ...(token !== undefined && credentialsOfToken(token)),
            ...(commonName !== undefined && { commonName }),
            ...(requestsPerSecond !== undefined && { requestsPerSecond }),
          });
        });
        if (token !== undefined) console.log(token);
        const note = token === undefined ? '' : ' Its token is not shown again.';
        console.error(`Client "${name}" has the role ${role.join(' and ')}.${note}`);
        const keyName = token && credentialsOfToken(token).commonName;
        if (keyName) console.error(`Other parties can let it in with --common-name ${keyName}`);
      }),
    );

const removeCommand = (kind: AccessKind) =>
  defineCommand(
    'remove',
    'remove a client; its next request is rejected, and its streams end',
    `${kind.command} clients remove billing`,
  )
    .argument('<name>', 'its name')
    .addOption(sshOption(kind))
    .option(...fileOption)
    .action((name, flags) =>
      changeRepeatably(kind, flags, `remove ${name}`, async (wasInterrupted, begin) => {
        await changeClients(kind, flags, async (entries) => {
          if (entries.delete(name) || wasInterrupted) return begin(true);
          const names = [...entries.keys()].join(', ') || 'none';
          throw new Failure(
            'failed',
            `There is no client ${JSON.stringify(name)}. Clients: ${names}.`,
          );
        });
        console.log(`Client "${name}" was removed.`);
        if (flags.file === undefined && !hasOrderersEntry(kind.open().home))
          console.error(
            "The orderers cannot read each other's API now. docs/access.md shows how to replace their token.",
          );
      }),
    );

const renewCommand = (kind: AccessKind) =>
  defineCommand(
    'renew',
    "replace the command line's token by one that no orderer can use at the others",
    `${kind.command} clients renew`,
  ).action(async () => {
    const { home } = kind.open();
    await changeClients(kind, {}, (entries) => renewToken(home, entries, kind.findUrls()));
    console.log(
      `${tokenFile(home)} has a new token, which commands do not send. Replace all copies of the old one.`,
    );
  });

const describeName = (name: string): string =>
  name.startsWith(keyNamePrefix) ? 'key' : `certificate ${JSON.stringify(name)}`;

const listCommand = (kind: AccessKind) =>
  defineCommand('list', 'list the clients with their roles', `${kind.command} clients list`)
    .option('--json', 'print JSON')
    .option(...fileOption)
    .action((flags) => {
      const file = findFile(kind, flags);
      if (flags.file !== undefined && !existsSync(file))
        throw new Failure('configuration', `${file} is missing.`);
      const entries = [...readClients(file)];
      if (flags.json) return printJson(entries.map(([name, entry]) => ({ name, ...entry })));
      if (entries.length === 0)
        return console.log(`There are no clients. \`${kind.command} clients add\` adds one.`);
      printTable(
        entries.map(([name, { roles, tokenSha256, commonName, requestsPerSecond }]) => ({
          name,
          roles: roles.join(','),
          credentials:
            [tokenSha256 && 'token', commonName && describeName(commonName)]
              .filter(Boolean)
              .join(', ') || 'none',
          requestsPerSecond:
            requestsPerSecond === 0 ? 'no limit' : (requestsPerSecond ?? 'default'),
        })),
      );
    });

const copyCommand = (kind: AccessKind) =>
  defineCommand(
    'copy',
    "copy clients.json, orderers.token and ca.pem to the orderers' machines by ssh",
    `${kind.command} clients copy`,
  )
    .addOption(sshOption(kind))
    .action(async ({ ssh }) => {
      const { home, hosts } = kind.open();
      if (hosts === undefined)
        throw new Failure('usage', 'This network runs on this machine, and needs no copy.');
      await kind.copyBySsh?.(home, ssh);
      await sleep(liveFilesAgeMaxMs);
      console.log('The list of clients was copied.');
    });

export function clientsCommand(kind: AccessKind) {
  const command = defineCommand(
    'clients',
    'list, add and remove the clients of the API, with their tokens and roles',
    `${kind.command} clients add billing --role writer`,
  )
    .addCommand(listCommand(kind), { isDefault: true })
    .addCommand(addCommand(kind))
    .addCommand(removeCommand(kind));
  if (kind.copyBySsh) command.addCommand(copyCommand(kind));
  return command.addCommand(renewCommand(kind));
}
