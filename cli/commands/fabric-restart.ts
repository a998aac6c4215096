/** `verbatim fabric network restart`: continues channels whose orderers were restored or moved. */
import { join } from 'node:path';
import { Failure, throwFailures } from '../../base/failure.ts';
import { provideRestartCounters, recordRestartCounters } from '../fabric/counters.ts';
import {
  administratorFolder,
  channelFolder,
  fabricHome,
  findConsenterOf,
  openFabricNetwork,
} from '../fabric/home.ts';
import { parseMspFolder } from '../fabric/options.ts';
import {
  adviseWithout,
  participationClient,
  sortByFrequency,
  superviseFabric,
} from '../fabric/orderers.ts';
import { connectToAdminPorts, readAdminTls } from '../fabric/participation.ts';
import { createdOrganisations, peerEnvironment } from '../fabric/peer-environment.ts';
import { type RestartOptions, restartChannel } from '../fabric/restart.ts';
import type { PeerAccess } from '../fabric/restart-peers.ts';
import { normaliseAddress } from '../machine/addresses.ts';
import { idsUpTo, orderersMax } from '../machine/network-file.ts';
import { withLock } from '../machine/processes.ts';
import { runRepeatably } from '../machine/unfinished-command.ts';
import { requireChannelName } from '../network/channels.ts';
import { acceptLossOption, toAcceptedLosses } from '../restart/risks.ts';
import { countersOption, defineCommand, type FlagsOf } from '../terminal/output.ts';
import { askYesOrNo } from '../terminal/question.ts';

type Flags = FlagsOf<typeof command>;
type Access = Pick<
  RestartOptions,
  'orderers' | 'tls' | 'peers' | 'onSigned' | 'lostCount' | 'findCopies'
> & {
  /** Only for a network on this machine. */
  readonly provideCounters?: (channel: string) => Promise<RestartOptions['counters']>;
};

const command = defineCommand(
  'restart',
  'make a chain restart after the orderers were restored or moved; says first what that risks',
  'verbatim fabric network restart',
  'verbatim fabric network restart --orderer o1:7053 o2:7053 o3:7053 --ca-file ca.crt --client-cert admin.crt --client-key admin.key --peer peer0:7051 --reader Org1MSP=user/msp',
)
  .option('--channel <name>', 'only this channel (default: all that stand still)')
  .option('--without <numbers...>', 'orderers of this network that cannot take part')
  .option('--orderer <host:port...>', 'for a network made by other tools: the admin ports')
  .option('--ca-file <file>', 'the CA of these ports, as for osnadmin')
  .option('--client-cert <file>', 'the TLS certificate of an administrator')
  .option('--client-key <file>', 'its private key')
  .option(
    '--peer <host:port...>',
    'peers from which later blocks are copied (default: the local peer of each organisation)',
  )
  .option(
    '--without-peers',
    'go on although no peer answers, or not all; blocks that only they have are lost',
  )
  .option('--reader <MSPID=FOLDER>', 'the MSP folder of a user that may read from these peers')
  .option(
    '--block <file>',
    'if no operator reaches a quorum of the orderers: the file that collects their signatures',
  )
  .addOption(
    countersOption(
      "for hybrid: a counter with a new key, or that of another operator's orderer; once for each consenter",
    ),
  )
  .addOption(acceptLossOption())
  .option('--dry-run', 'only say what would be done')
  .option('--yes', 'accept the risks without a question; needed where there is no terminal');

export const restart = command.action((flags) =>
  withLock(`change ${fabricHome()}`, () =>
    runRepeatably(fabricHome(), `fabric network restart ${flags.channel ?? ''}`, (earlier, begin) =>
      restartChannels(flags, earlier === true, () => begin(true)),
    ),
  ),
);

async function restartChannels(
  flags: Flags,
  wasInterrupted: boolean,
  begin: () => Promise<void>,
): Promise<void> {
  if (flags.channel !== undefined) requireChannelName(flags.channel);
  else if (flags.block !== undefined) throw new Failure('usage', '--block needs --channel.');
  const access = flags.orderer ? accessFromFlags(flags) : await accessToOwnNetwork(flags);
  const joined = await Promise.all(access.orderers.map((client) => client.list()));
  // A liar can invent any number of channels, of which each takes a minute to fail.
  const channels = flags.channel === undefined ? sortByFrequency(joined.flat()) : [flags.channel];
  const failures: Failure[] = [];
  let isNeeded = false;
  for (const channel of channels) {
    const orderers = access.orderers.filter((_, index) => joined[index]!.includes(channel));
    if (orderers.length === 0) throw new Failure('failed', `No orderer has joined "${channel}".`);
    try {
      const provided = (await access.provideCounters?.(channel)) ?? [];
      const counters = new Map([...provided, ...(flags.counter ?? [])]);
      const result = await restartChannel({
        ...access,
        channel,
        orderers,
        counters,
        blockFile: flags.block,
        isWithoutPeers: flags.withoutPeers === true || flags.acceptLoss === true,
        acceptedLosses: toAcceptedLosses(flags.acceptLoss),
        isDryRun: flags.dryRun === true,
        confirm: () => askOperator(channel, flags),
        onSigned: (config) => begin().then(() => access.onSigned?.(config)),
      });
      isNeeded ||= result !== undefined;
      console.log(result ?? `Channel "${channel}" is ordering, and needs no chain restart.`);
    } catch (error) {
      // A failure in one channel does not keep the others from being restarted.
      if (!(error instanceof Failure)) throw error;
      failures.push(error);
    }
  }
  throwFailures(failures);
  if (!isNeeded && !wasInterrupted)
    throw new Failure('failed', 'Nothing was changed, because no chain restart is needed.');
}

function accessFromFlags(flags: Flags): Access {
  if (flags.without) throw new Failure('usage', 'Use either --orderer or --without.');
  return { ...connectToAdminPorts(flags.orderer ?? [], flags), peers: namedPeers(flags) };
}

/** Starts the orderers that are on this machine. */
async function accessToOwnNetwork(flags: Flags): Promise<Access> {
  const network = openFabricNetwork();
  const { without = [] } = flags;
  if (flags.caFile ?? flags.clientCert ?? flags.clientKey)
    throw new Failure('usage', '--ca-file, --client-cert and --client-key need --orderer.');
  const unknown = without.find((id) => !network.orderers.includes(Number(id)));
  if (unknown !== undefined)
    throw new Failure(
      'usage',
      `--without ${unknown}: the orderers are ${network.orderers.join(', ')}.`,
    );
  const ids = network.orderers.filter((id) => !without.map(Number).includes(id));
  const ownPeers = createdOrganisations(network).map((organisation) => {
    const { CORE_PEER_ADDRESS, CORE_PEER_MSPCONFIGPATH } = peerEnvironment(
      network,
      organisation,
      'admin',
    );
    const reader = { id: organisation.mspId, folder: CORE_PEER_MSPCONFIGPATH! };
    return { address: CORE_PEER_ADDRESS!, reader, isNamed: false };
  });
  const peers = flags.peer ? namedPeers(flags, ownPeers[0]?.reader) : ownPeers;
  const supervisor = superviseFabric(network);
  const { failures } = await supervisor.start(ids, {
    isReached: ({ height, isOpening }) => height !== undefined && !isOpening,
  });
  const lost = network.orderers.filter((id) => !ids.includes(id));
  throwFailures([...failures.values(), ...adviseWithout(supervisor, lost, [...failures.keys()])]);
  const tls = readAdminTls(join(administratorFolder(network.home), 'tls'));
  const access: Access = {
    orderers: ids.map((id) => participationClient(network, id)),
    tls,
    peers,
    lostCount: lost.length,
    onSigned: (configBlock) => recordRestartCounters(network, configBlock, flags.counter),
  };
  if (network.hosts) return access;
  return {
    ...access,
    provideCounters: (channel) => provideRestartCounters(network, ids, channel),
    findCopies: (config) => ({
      folders: idsUpTo(orderersMax).map((id) => channelFolder(network.home, id, config.channel)),
      lost: lost.map((id) => ({
        id,
        consenter: findConsenterOf(network, id, config)?.id,
        folder: channelFolder(network.home, id, config.channel),
      })),
    }),
  };
}

function namedPeers({ peer = [], reader: text }: Flags, fallback?: PeerAccess['reader']) {
  const reader = text === undefined ? fallback : parseMspFolder('--reader', text);
  if (peer.length === 0) return [];
  if (reader === undefined) throw new Failure('usage', '--peer needs --reader.');
  return peer.map((address) => ({ address: normaliseAddress(address), reader, isNamed: true }));
}

async function askOperator(channel: string, { yes }: Flags): Promise<boolean> {
  if (yes) return true;
  if (!process.stdin.isTTY)
    throw new Failure(
      'usage',
      `Channel "${channel}" was not changed: there is no terminal on which to ask. Add --yes to accept these risks.`,
    );
  return (await askYesOrNo('Continue?')) === true;
}
