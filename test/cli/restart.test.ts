/** The restart procedure of both kinds of network, in simulated channels whose orderers have all lost their disks. */
import t from 'tap';
import {
  type ChannelToRestart,
  type PeerChains,
  prepareChannels,
  type RestartConsent,
} from '../../orderer/restart/operator/procedure.ts';
import { startChannel } from '../simulation/restart-scenario.ts';

type Scenario = Partial<RestartConsent> & {
  /** The channel in which the journal of orderer 1 cannot be read. */
  readonly unreadable?: string;
  readonly channels?: readonly string[];
  readonly peers?: Partial<PeerChains>;
  readonly isConfirmed?: boolean;
  /** How often orderer 1 refuses to stop voting. */
  readonly refusalCount?: number;
};

/** Returns what was changed, what was printed, and the result or the error. */
async function restart(scenario: Scenario) {
  const { channels = ['main'], peers, isConfirmed = true, unreadable } = scenario;
  const [changes, lines]: [string[], string[]] = [[], []];
  const { acceptedLosses = [], isDryRun = false } = scenario;
  let { refusalCount = 0 } = scenario;
  const stopped: ChannelToRestart[] = [];
  const clocks: Array<() => Promise<void>> = [];
  for (const channel of channels) {
    const { scenario: simulated, administrator, killAllAndKeep } = await startChannel('crash');
    killAllAndKeep();
    administrator.lies.set(0, async ({ kind }, truthful) => {
      if (kind === 'report' && channel === unreadable) throw new Error('a bad disk');
      if (kind === 'abstain' && refusalCount-- > 0) return { why: 'a quorum is voting' };
      if (kind === 'abstain') changes.push(`abstain ${channel}`);
      return truthful();
    });
    const chain = await administrator.findStoppedChannel();
    stopped.push({
      restart: administrator.open(scenario.acceptedLosses),
      chain,
    });
    clocks.push(() => simulated.advance(5));
  }
  const copyBlocks = async () => void changes.push('copy');
  let isDone = false;
  const options = {
    ...{ acceptedLosses, isDryRun, lostOption: '--replace' as const, risks: [] },
    print: (text: string) => lines.push(text),
    confirm: async () => isConfirmed,
    ...(peers && {
      peers: { height: 1, notes: [], problem: undefined, close() {}, copyBlocks, ...peers },
    }),
  };
  const result = prepareChannels(options, stopped)
    .catch((error) => error)
    .finally(() => {
      isDone = true;
    });
  while (!isDone) for (const advance of clocks) await advance();
  return { changes, lines, result: await result };
}

t.test('restart: ends the voting in all channels first, and prints each risk once', async (t) => {
  const { changes, lines } = await restart({ channels: ['trade', 'main'], refusalCount: 2 });
  t.strictSame(changes, ['abstain trade', 'abstain main']);
  t.equal(lines.length, 2);
  t.match(lines, [/after block 0 of channel/, /What this risks/]);
});

t.test('restart: a loss in one channel leaves all unchanged, until it is accepted', async (t) => {
  const scenario = { channels: ['trade', 'main'], unreadable: 'main' };
  for (const acceptedLosses of [[], [2]]) {
    const { changes, result } = await restart({ ...scenario, acceptedLosses });
    t.strictSame([changes, result.kind], [[], 'unverified']);
    t.match(result.message, /Nothing was changed.*--accept-loss 1\./);
  }
  t.match((await restart({ ...scenario, acceptedLosses: [1] })).result, [
    { chain: { height: 1 } },
    { chain: { height: 1 } },
  ]);
});

t.test('restart: changes nothing in a dry run, or without a confirmation', async (t) => {
  for (const scenario of [{ isDryRun: true, unreadable: 'main' }, { isConfirmed: false }]) {
    const { changes, result } = await restart({ ...scenario, peers: { height: 9 } });
    t.strictSame(changes, []);
    t.match(result, /^Channel "\w+" was not changed.$/);
  }
});

t.test('restart: stops if a peer could not be asked, and a dry run says so', async (t) => {
  const peers = { problem: 'No peer answers.' };
  const { changes, result } = await restart({ peers });
  t.strictSame(changes, []);
  t.match(result.message, /^No peer answers\. Nothing .*changed\.$/);
  t.match((await restart({ peers, isDryRun: true })).lines.at(-1), 'No peer answers.');
});

t.test(
  'restart: a peer that claims later blocks only postpones the check for a loss',
  async (t) => {
    const { changes, result } = await restart({ unreadable: 'main', peers: { height: 9 } });
    t.strictSame([changes, result.kind], [['copy', 'abstain main'], 'unverified']);
    t.match(result.message, 'may have stopped');
  },
);
