/**
 * `verbatim network add | remove | replace | rekey | settings | allow | restart`: changes the
 * channel config while the orderers are running.
 */
import { createPublicKey } from 'node:crypto';
import { Command } from 'commander';
import { type ChannelSettings, defaultSettings } from '../../ledger/channel/settings.ts';
import { parsePublicKey } from '../../ledger/crypto/public-key.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { readTextFile } from '../../orderer/runtime/text-file.ts';
import { type ChannelAccess, changeConfig, fetchConfig, localAccess } from '../channel-config.ts';
import { loadKey } from '../envelopes.ts';
import { exitCodes, Failure } from '../failure.ts';
import {
  clientMsp,
  findNetwork,
  keyFile,
  type Network,
  networkHome,
  openNetwork,
} from '../home.ts';
import { addOrderer, rekeyOrderer, removeOrderer, replaceOrderer } from '../members.ts';
import { listedWriters, unverifiedSettings } from '../network.ts';
import { exampleHelp, integerParser, parseOrdererId, printTable } from '../output.ts';
import { withLock } from '../processes.ts';
import type { RemoteAddresses } from '../remote-folder.ts';
import {
  joinRemote,
  type RemoteResult,
  rekeyRemote,
  remoteAccess,
  removeRemote,
} from '../remote-members.ts';
import { restartRemote } from '../remote-restart.ts';
import { restartNetwork } from '../restart.ts';

type KeyOption = { readonly key?: string };

/**
 * Runs one change at a time, because each is based on the config that the previous one created.
 * With VERBATIM_API, the orderers may be on other machines.
 */
function runChange<T>(
  { key }: KeyOption,
  changes: {
    readonly local: (network: Network, access: () => ChannelAccess) => Promise<T>;
    readonly remote: (access: ChannelAccess) => Promise<T>;
  },
  isReading = false,
): Promise<T> {
  const home = networkHome();
  const adminKey = key ?? keyFile(home, 'admin');
  const run = async (): Promise<T> => {
    const access = await remoteAccess(adminKey);
    if (access !== undefined) return changes.remote(access);
    const network = openNetwork(home);
    return changes.local(network, () => ({ ...localAccess(network), adminKey }));
  };
  return isReading ? run() : withLock(`change ${home}`, run);
}

/** Prints what was done, or what must be done on other machines first. */
function printResult({ isDone, message }: RemoteResult): void {
  console.log(message);
  if (!isDone) process.exitCode = exitCodes.failed;
}

const done = (message: string): RemoteResult => ({ isDone: true, message });

/** Creates a command that changes the channel config. */
function changeCommand(name: string): Command {
  return new Command(name).option(
    '--key <file>',
    "private key of the administrator (default: the network's)",
  );
}

/** Adds the options for an orderer on another machine. */
function withAddresses(command: Command): Command {
  return command
    .option('--api <host:port>', 'on another machine: address of its API')
    .option('--transport <host:port>', 'on another machine: its address for the other orderers')
    .option('--fallback <host:port>', 'the same for TCP, if transport.fallback is used')
    .option(
      '--settings <file>',
      'orderer.json with the other settings (default: of an orderer here)',
    );
}

/** Parses the number of an orderer. Those of another machine are checked with the channel config. */
function parseMember(text: string): number {
  const isRemote = process.env['VERBATIM_API'] || findNetwork(networkHome())?.hosts !== undefined;
  return isRemote ? integerParser(1, 2 ** 32 - 1)(text) : parseOrdererId(text);
}

function requireLocal({ orderers }: Network, id: number): void {
  if (orderers.includes(id)) return;
  throw new Failure('usage', `Orderers of this network: ${orderers.join(', ')}.`);
}

const add = withAddresses(changeCommand('add'))
  .description('create another orderer, add it to the channel, and start it')
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim network add',
      'VERBATIM_API=10.0.0.1:8001 verbatim network add --api 10.0.0.5:8001 --transport 10.0.0.5:7001',
    ),
  )
  .action(async (flags: KeyOption & RemoteAddresses) => {
    const result = await runChange(flags, {
      local: async (network, access) =>
        done(`Orderer ${await addOrderer(network, access().adminKey)} was added.`),
      remote: (access) => joinRemote(access, flags),
    });
    printResult(result);
  });

const remove = changeCommand('remove')
  .description('remove an orderer from the channel, and stop it; its folder is kept')
  .argument('<orderer>', 'number of the orderer', parseMember)
  .addHelpText('after', exampleHelp('verbatim network remove 2'))
  .action(async (id: number, flags: KeyOption) => {
    const result = await runChange(flags, {
      local: async (network, access) => {
        requireLocal(network, id);
        await removeOrderer(network, id, access());
        return done(`Orderer ${id} was removed.`);
      },
      remote: (access) => removeRemote(access, id),
    });
    printResult(result);
  });

const replace = withAddresses(changeCommand('replace'))
  .description('replace a broken or lost orderer by a new one with a new key')
  .argument('<orderer>', 'number of the orderer', parseMember)
  .addHelpText('after', exampleHelp('verbatim network replace 2'))
  .action(async (id: number, flags: KeyOption & RemoteAddresses) => {
    const result = await runChange(flags, {
      local: async (network, access) => {
        requireLocal(network, id);
        await replaceOrderer(network, id, access().adminKey);
        return done(
          `Orderer ${id} was replaced. The folder of the old one was renamed to orderer${id}.old.`,
        );
      },
      remote: (access) => joinRemote(access, flags, id),
    });
    printResult(result);
  });

const rekey = changeCommand('rekey')
  .description('change the key of an orderer')
  .argument('<orderer>', 'number of the orderer', parseMember)
  .option('--public-key <file>', 'for an orderer on another machine: its new public key')
  .addHelpText('after', exampleHelp('verbatim network rekey 2'))
  .action(async (id: number, flags: KeyOption & { readonly publicKey?: string }) => {
    const result = await runChange(flags, {
      local: async (network, access) => {
        requireLocal(network, id);
        await rekeyOrderer(network, id, access());
        return done(`Orderer ${id} uses a new key.`);
      },
      remote: (access) => rekeyRemote(access, id, flags.publicKey),
    });
    printResult(result);
  });

const settings = changeCommand('settings')
  .description('show or change the settings of the channel, which are the same for all orderers')
  .argument('[name=value...]', 'settings to change')
  .addHelpText('after', exampleHelp('verbatim network settings window=512 verify=all'))
  .action(async (assignments: readonly string[], flags: KeyOption) => {
    const settings = parseSettings(assignments);
    const change = async (access: ChannelAccess): Promise<ChannelSettings> => {
      if (assignments.length > 0) await changeSettings(access, settings);
      return (await fetchConfig(access.urls)).settings;
    };
    const changes = {
      local: (_network: Network, access: () => ChannelAccess) => change(access()),
      remote: change,
    };
    const current = await runChange(flags, changes, assignments.length === 0);
    if (settings.writers === 'anyone') console.log(anyoneWarning);
    printTable(Object.entries(current).map(([name, value]) => ({ name, value })));
  });

const restart = changeCommand('restart')
  .description(
    'restart ordering after the newest block, when too many orderers are lost or have lost their votes',
  )
  .option(
    '--replace <orderers...>',
    'lost orderers, to be replaced by new ones',
    (text: string, others: readonly number[]) => [...others, parseMember(text)],
    [],
  )
  .addHelpText(
    'after',
    exampleHelp('verbatim network restart', 'verbatim network restart --replace 3 4'),
  )
  .action(async (flags: KeyOption & { readonly replace: readonly number[] }) => {
    const lost = [...new Set(flags.replace)];
    const result = await runChange(flags, {
      local: async (network) => {
        for (const id of lost) requireLocal(network, id);
        const adminKey = flags.key ?? keyFile(network.home, 'admin');
        const block = await restartNetwork(network, lost, adminKey);
        return done(`Ordering continues with block ${block}, signed by the administrator.`);
      },
      remote: (access) => restartRemote(access, lost),
    });
    printResult(result);
  });

const anyoneWarning =
  'Signatures of transactions are not verified any more: anyone who reaches an orderer can submit in any name. To let single clients in, use `writers=listed` and `verbatim network allow`.';

const allow = changeCommand('allow')
  .description('let another client submit transactions, signed with its own key')
  .argument('<file>', "the client's public key, certificate or private key in PEM")
  .option('--msp <name>', 'MSP id, the organisation of the key', clientMsp)
  .addHelpText('after', exampleHelp('verbatim network allow partner.pem'))
  .action(async (file: string, flags: KeyOption & { readonly msp: string }) => {
    const writer = serializedIdentity(flags.msp, readPublicKey(file));
    await runChange(flags, {
      local: (_network, access) => addWriter(access(), writer),
      remote: (access) => addWriter(access, writer),
    });
    console.log('The client can submit transactions: `verbatim submit --key <its private key>`.');
  });

function addWriter(access: ChannelAccess, writer: Uint8Array): Promise<void> {
  return changeConfig(access, ({ settings, writers }) => {
    if (settings.writers === 'anyone') {
      throw new Failure('failed', 'The channel accepts transactions of anyone already.');
    }
    const isListed = writers.some((listed) => equalBytes(listed, writer));
    return isListed ? undefined : { writers: [...writers, writer] };
  });
}

/** A certificate as it is, or the public key in the form that clients send it. */
function readPublicKey(file: string): string {
  const text = readTextFile(file);
  if (parsePublicKey(text) === undefined) {
    if (text === '' || text.includes('PRIVATE KEY')) return loadKey(file).publicKeyPem;
    throw new Failure('configuration', `${file} has no key and no certificate in PEM format.`);
  }
  return text.includes('BEGIN CERTIFICATE')
    ? text
    : createPublicKey(text).export({ format: 'pem', type: 'spki' }).toString();
}

/** Adds a lower `batchEnvelopesMax` if blocks become too small, or signatures will be verified. */
export function withFittingBatches(
  requested: Partial<ChannelSettings>,
  { batchEnvelopesMax, writers }: ChannelSettings,
): Partial<ChannelSettings> {
  const isRaised =
    writers === 'anyone' && batchEnvelopesMax === unverifiedSettings.batchEnvelopesMax;
  const fitting = Math.min(
    isRaised && requested.writers === 'listed'
      ? defaultSettings.batchEnvelopesMax
      : batchEnvelopesMax,
    requested.blockEnvelopesMax ?? batchEnvelopesMax,
  );
  return fitting < batchEnvelopesMax ? { batchEnvelopesMax: fitting, ...requested } : requested;
}

function changeSettings(
  access: ChannelAccess,
  requested: ReturnType<typeof parseSettings>,
): Promise<void> {
  return changeConfig(access, (config) => {
    const settings = withFittingBatches(requested, config.settings);
    // Clients that were allowed stay on the list.
    if (settings.writers === undefined || settings.writers === config.settings.writers) {
      const current: Readonly<Record<string, unknown>> = config.settings;
      const isInForce = Object.entries(settings).every(([name, value]) => current[name] === value);
      return isInForce ? undefined : { settings };
    }
    if (settings.writers === 'anyone') return { settings, writers: [] };
    const client = loadKey(keyFile(networkHome(), 'client')).publicKeyPem;
    return { settings, writers: listedWriters(client, config.consenters) };
  });
}

const enumValues = {
  verify: ['weak-quorum', 'all'],
  writers: ['anyone', 'listed'],
  pruning: ['forbidden', 'allowed'],
} as const;

/**
 * Parses assignments such as `window=512 verify=all`. Throws a Failure for an unknown setting or a
 * value of the wrong type. The channel checks the range.
 */
export function parseSettings(assignments: readonly string[]): Partial<ChannelSettings> {
  return Object.fromEntries(assignments.map(parseSetting));
}

function parseSetting(assignment: string): [string, string | number] {
  const [name = '', value = ''] = assignment.split(/=(.*)/s, 2);
  if (!Object.hasOwn(defaultSettings, name)) {
    const names = Object.keys(defaultSettings).join(', ');
    throw new Failure('usage', `Unknown setting "${name}". Settings: ${names}.`);
  }
  const choices = Object.hasOwn(enumValues, name)
    ? enumValues[name as keyof typeof enumValues]
    : undefined;
  if (choices?.some((choice) => choice === value)) return [name, value];
  const isNumber = /^\d{1,15}$/.test(value) && Number(value) > 0;
  if (choices === undefined && isNumber) return [name, Number(value)];
  const expected = choices?.join(' or ') ?? 'a whole number above 0';
  throw new Failure('usage', `${name} must be ${expected}, not "${value}".`);
}

export const changeCommands = [add, remove, replace, rekey, settings, allow, restart];
