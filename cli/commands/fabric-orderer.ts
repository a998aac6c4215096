/** `verbatim fabric orderer …`: changes the orderers of a channel while they run. */

import { Argument, Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { faultModelNames } from '../../ledger/fault-model.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import { readPemFile } from '../../orderer/files/text-file.ts';
import { findConsenter } from '../channel/administration.ts';
import { asksMembers } from '../client/connection.ts';
import {
  addConsenter,
  type CreateChange,
  changeConsenters,
  loadAdministrator,
  removeConsenter,
  replaceConsenter,
  signChange,
} from '../fabric/change-consenters.ts';
import {
  changeFaultModel,
  createModelChange,
  createUncheckedChange,
} from '../fabric/change-fault-model.ts';
import {
  addOrderer,
  changeSwitch,
  removeOrderer,
  replaceOrderer,
  type Switch,
} from '../fabric/change-orderers.ts';
import { readCertificates } from '../fabric/create-network.ts';
import { type FabricNetwork, fabricHome, openFabricNetwork } from '../fabric/home.ts';
import { parseMspFolder } from '../fabric/options.ts';
import {
  type ChannelAccess,
  type ConfigInForce,
  fetchConfig,
  readConfigInForce,
} from '../fabric/orderer-client.ts';
import { connectToAdminPorts } from '../fabric/participation.ts';
import { normaliseAddress, parseAddress } from '../machine/addresses.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { faultModelIn, requireMember } from '../machine/network-file.ts';
import { withLock } from '../machine/processes.ts';
import { withImpliedSettings } from '../network/versions.ts';
import {
  type CommandTexts,
  countersOption,
  defineCommand,
  describeFaultModel,
  type FlagsOf,
  parseBoolean,
  parseCounterOption,
  parseOrdererId,
} from '../terminal/output.ts';

/** Options for channels that other tools made. */
type ChannelFlags = FlagsOf<typeof changeCommand>;

/** A command for a network made here or, with `--admin`, for any channel. */
function changeCommand(...texts: CommandTexts) {
  return defineCommand(...texts)
    .option(
      '--admin <MSPID=FOLDER...>',
      'for a channel made by other tools: MSP folders of the administrators who sign',
    )
    .option('--channel <name>', 'name of that channel')
    .option('--orderer <host:port>', 'one of its orderers')
    .option('--tls-root <file>', 'certificates that verify the TLS certificates of the orderers')
    .option(
      '--config-block <file>',
      'instead of these three: the config block that `peer channel fetch config` wrote',
    )
    .addOption(
      new Option(
        '--witness <host:port...>',
        'as many other orderers as may lie, and at least one; all must have the config of --orderer',
      ).conflicts('configBlock'),
    )
    .option(
      '--output <file>',
      'write the signed update, for `peer channel signconfigtx` and `peer channel update`',
    );
}

const certificatesOption = [
  '--certificates <MSPID=FOLDER>',
  "folder of the new orderer, with msp/signcerts and tls/server.crt, as Fabric's cryptogen makes it",
] as const;

const counterOption = [
  '--counter <key:instance>',
  'in the fault model hybrid: its counter, as `verbatim server counter show` prints it',
  parseCounterOption,
] as const;

/** Runs one change at a time, because each is based on the config that the previous one created. */
function runChange(
  flags: ChannelFlags,
  changes: {
    /** Changes a network made here. Returns what was done. */
    readonly local: (network: FabricNetwork) => Promise<string>;
    /** The options that `local` takes. */
    readonly localFlags?: readonly string[];
    readonly other: CreateChange;
  },
): Promise<void> {
  const home = fabricHome();
  const createChange: CreateChange = (config) => {
    requireWitnesses(flags, config.faultModel.b);
    return changes.other(config);
  };
  return withLock(`change ${home}`, async () => {
    if (Object.keys(flags).every((flag) => changes.localFlags?.includes(flag))) {
      console.log(await changes.local(openFabricNetwork(home)));
    } else if (flags.output === undefined) {
      await changeConsenters(openChannel(flags), createChange);
      console.log('The change is in force.');
    } else {
      const administrators = readAdministrators(flags);
      const config = await readConfig(flags);
      const envelope = signChange(config, await createChange(config), administrators);
      if (envelope === undefined) return console.log('The channel needs no change.');
      await writeDurably(flags.output, envelope);
      console.log(`The signed update is in ${flags.output}.`);
    }
  });
}

function readAdministrators({ admin = [] }: ChannelFlags): ChannelAccess['administrators'] {
  const [first, ...others] = admin.map((text) => {
    const { id, folder } = parseMspFolder('--admin', text);
    return loadAdministrator(id, folder);
  });
  if (first) return [first, ...others];
  throw new Failure('usage', 'Name the administrators of the channel with --admin.');
}

function openChannel(flags: ChannelFlags): ChannelAccess {
  const { orderer, tlsRoot, channel, witness = [] } = flags;
  const administrators = readAdministrators(flags);
  if (!orderer || !tlsRoot || !channel) {
    throw new Failure(
      'usage',
      'Use --channel, --orderer and --tls-root together, or --config-block with --output.',
    );
  }
  const address = normaliseAddress(orderer);
  const addresses = witness.map(normaliseAddress);
  if (new Set([address, ...addresses]).size <= addresses.length)
    throw new Failure('usage', '--orderer and --witness name an orderer twice.');
  requireWitnesses(flags, 1);
  const witnesses = { addresses, needed: addresses.length };
  return {
    address,
    witnesses,
    tlsRoot: Buffer.from(readPemFile(tlsRoot)),
    channel,
    administrators,
  };
}

/** An update lists all consenters, so one that is built on a forged config gets the forger's keys into the channel. */
function requireWitnesses({ witness = [], configBlock }: ChannelFlags, needed: number): void {
  if (witness.length >= needed || configBlock !== undefined || !asksMembers()) return;
  throw new Failure(
    'usage',
    `Nothing was signed: an orderer can forge the config on which an update is built. Name at least ${needed} further orderer${needed === 1 ? '' : 's'} with --witness. If there is none, or you rely on this one, set VERBATIM_ASK_MEMBERS=false.`,
  );
}

async function readConfig(flags: ChannelFlags): Promise<ConfigInForce> {
  const { configBlock: file } = flags;
  if (file === undefined) return fetchConfig(openChannel(flags));
  try {
    return readConfigInForce(readStoredFile(file));
  } catch (error) {
    throw new Failure('configuration', `${file}: ${(error as Error).message}`);
  }
}

/** The entry of a new orderer for the config of a channel that other tools made. */
function readConsenter(
  address: string | undefined,
  { certificates, counter }: { readonly certificates?: string; readonly counter?: CounterEntry },
) {
  if (address === undefined || certificates === undefined) {
    throw new Failure('usage', 'Name the address of the new orderer, and its --certificates.');
  }
  const { id, folder } = parseMspFolder('--certificates', certificates);
  return { ...parseAddress(address), ...readCertificates(folder, id), counter };
}

const add = changeCommand(
  'add',
  'add an orderer to the channel',
  'verbatim fabric orderer add',
  'verbatim fabric orderer add 10.0.0.5:7050 --certificates OrdererMSP=orderer5 \\',
  '  --admin OrdererMSP=admin/msp --channel trade --orderer 10.0.0.1:7050 --witness 10.0.0.2:7050 --tls-root tlsca.pem',
)
  .argument('[address]', 'of the new orderer, if it runs on another machine')
  .option(...certificatesOption)
  .option(...counterOption)
  .action((address, flags) =>
    runChange(flags, {
      local: async (network) => `Orderer ${await addOrderer(network, address)} was added.`,
      other: (config) => addConsenter(config, readConsenter(address, flags)),
    }),
  );

const remove = changeCommand(
  'remove',
  'remove an orderer from the channel',
  'verbatim fabric orderer remove 2',
)
  .argument('<orderer>', 'its number in the channel config', parseOrdererId)
  .action((id, flags) =>
    runChange(flags, {
      local: async (network) => {
        await removeOrderer(network, id);
        return `Orderer ${id} was removed. Its folder has the ending .old now.`;
      },
      other: (config) => removeConsenter(config, findConsenter(config, id).id),
    }),
  );

const replace = changeCommand(
  'replace',
  'replace a broken or lost orderer, or its certificates',
  'verbatim fabric orderer replace 2',
)
  .argument('<orderer>', 'its number in the channel config', parseOrdererId)
  .argument('[address]', 'of the new orderer, for a channel made by other tools')
  .option(...certificatesOption)
  .option(...counterOption)
  .action((id, address, flags) =>
    runChange(flags, {
      local: async (network) => {
        requireMember(network, id);
        await replaceOrderer(network, id);
        return `Orderer ${id} was replaced. If the old one had a folder, that has the ending .old now.`;
      },
      other: (config) => replaceConsenter(config, id, readConsenter(address, flags)),
    }),
  );

/** The command `name`, which switches a setting. `title`: the name of the setting in messages. */
const switchCommand = (name: string, setting: Switch, title: string) =>
  changeCommand(
    name,
    `switch the ${title} of the channel on or off`,
    `verbatim fabric orderer ${name} true`,
  )
    .argument(
      '<true|false>',
      'true needs all orderers running, in a version that knows it',
      parseBoolean,
    )
    .action((isOn, flags) =>
      runChange(flags, {
        local: async (network) => {
          await changeSwitch(network, setting, isOn);
          return `The ${title} is ${isOn ? 'on' : 'off'}.`;
        },
        other: () => withImpliedSettings({ [setting]: isOn }),
      }),
    );

const faultModel = changeCommand(
  'fault-model',
  'change the fault model of the channel, after checking that it can go on',
  'verbatim fabric orderer fault-model hybrid',
  'verbatim fabric orderer fault-model hybrid --channel trade',
  'verbatim fabric orderer fault-model crash \\',
  '  --admin OrdererMSP=admin/msp --channel trade --orderer 10.0.0.1:7050 --witness 10.0.0.2:7050 --tls-root tlsca.pem',
)
  .addArgument(
    new Argument('<name>', 'docs/fault-models.md helps to choose').choices(faultModelNames),
  )
  .addOption(countersOption())
  .option('--check <host:port...>', 'the admin ports of all consenters, which are asked first')
  .option('--ca-file <file>', 'the CA of these ports, as for osnadmin')
  .option('--client-cert <file>', 'the TLS certificate of an administrator')
  .option('--client-key <file>', 'its private key')
  .action((name, flags) =>
    runChange(flags, {
      localFlags: ['channel', 'counter'],
      local: async (network) => {
        await changeFaultModel(network, name, flags);
        return describeFaultModel(faultModelIn({ ...network, faultModel: name }));
      },
      other: (config) => {
        const { counter: named = new Map(), check, output } = flags;
        if (check)
          return createModelChange(config, name, named, connectToAdminPorts(check, flags).orderers);
        const change = createUncheckedChange(config, name, named);
        if (name !== 'hybrid' || output !== undefined) return change;
        throw new Failure(
          'usage',
          'Wrong counters would stop the channel. Name the admin ports of all consenters with --check, or write the update with --output, and let each operator check it.',
        );
      },
    }),
  );

export const orderer = defineCommand(
  'orderer',
  'add, remove and replace orderers of a running channel',
)
  .addCommand(add)
  .addCommand(remove)
  .addCommand(replace)
  .addCommand(switchCommand('fast-path', 'fastPath', 'fast path'))
  .addCommand(switchCommand('strict-blocks', 'strictBlocks', 'setting strictBlocks'))
  .addCommand(switchCommand('hardened', 'hardened', 'setting hardened'))
  .addCommand(faultModel);
