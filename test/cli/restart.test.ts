/** The restart procedure of both kinds of network, with orderers that only record what is done to them. */
import t from 'tap';
import {
  type PeerChains,
  type RestartConsent,
  restartChannels,
} from '../../cli/restart/procedure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';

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
  let { refusalCount = 0 } = scenario;
  const toChannel = (channel: string) => ({
    config: { channel, faultModel: faultModelOf('crash', 1) } as ChannelConfig,
    height: 3,
    folders: [],
    lost: [],
    peers: [
      {
        id: 1,
        async report() {
          if (channel === unreadable) throw new Error('a bad disk');
          return { blocks: [], hasMore: false, mayVote: !changes.includes(`abstain ${channel}`) };
        },
        async sign() {
          if (refusalCount-- > 0) return { accepted: 0, signatures: [], why: 'a quorum is voting' };
          changes.push(`abstain ${channel}`);
          return { accepted: 0, signatures: [] };
        },
        check: () => Promise.reject(new Error('there is no block to check')),
        append: () => Promise.reject(new Error('there is no block to append')),
      },
    ],
  });
  const connectToPeers = async (): Promise<PeerChains> => ({
    ...{ height: 3, notes: [], problem: undefined, close() {} },
    copyBlocks: async () => void changes.push('copy'),
    ...peers,
  });
  const result = await restartChannels({
    ...{ acceptedLosses: [], isDryRun: false, ...scenario },
    lostOption: '--replace',
    print: (text) => lines.push(text),
    confirm: async () => isConfirmed,
    findStandstill: async () => ({
      channels: channels.map(toChannel),
      risks: [],
      ...(peers && { connectToPeers }),
      appendRestartBlocks: async () => `restarted after ${changes.join(', ')}`,
    }),
  }).catch((error) => error);
  return { changes, lines, result };
}

t.test('restart: ends the voting in all channels first, and prints each risk once', async (t) => {
  const { result, lines } = await restart({ channels: ['trade', 'main'], refusalCount: 2 });
  t.equal(result, 'restarted after abstain trade, abstain main');
  t.equal(lines.length, 3);
  t.match(lines, [/after block 2 of channel "trade"/, /of channel "main"/, /What this risks/]);
});

t.test('restart: a loss in one channel leaves all unchanged, until it is accepted', async (t) => {
  const scenario = { channels: ['trade', 'main'], unreadable: 'main' };
  for (const acceptedLosses of [[], [2]]) {
    const { changes, result } = await restart({ ...scenario, acceptedLosses });
    t.strictSame([changes, result.kind], [[], 'unverified']);
    t.match(result.message, /Nothing was changed.*--accept-loss 1\./);
  }
  t.equal(
    (await restart({ ...scenario, acceptedLosses: [1] })).result,
    'restarted after abstain trade',
  );
});

t.test('restart: changes nothing in a dry run, or without a confirmation', async (t) => {
  for (const scenario of [{ isDryRun: true, unreadable: 'main' }, { isConfirmed: false }]) {
    const { changes, result } = await restart({ ...scenario, peers: { height: 9 } });
    t.strictSame([changes, result], [[], 'Channel "main" was not changed.']);
  }
});

t.test('restart: stops if a peer could not be asked, and a dry run says so', async (t) => {
  const peers = { problem: 'No peer answers.' };
  const { changes, result } = await restart({ peers });
  t.strictSame([changes, result.message], [[], 'No peer answers. Nothing was changed.']);
  t.equal((await restart({ peers, isDryRun: true })).lines.at(-1), 'No peer answers.');
});

t.test(
  'restart: a peer that claims later blocks only postpones the check for a loss',
  async (t) => {
    const { changes, result } = await restart({ unreadable: 'main', peers: { height: 9 } });
    t.strictSame([changes, result.kind], [['copy'], 'unverified']);
    t.match(result.message, 'may have stopped voting or got certified blocks');
  },
);
