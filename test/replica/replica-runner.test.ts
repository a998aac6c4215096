import t from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { initialState } from '../../orderer/consensus/pbft/initial-state.ts';
import { type CodecContext, encodeFrame } from '../../orderer/consensus/pbft/wire/codec.ts';
import { encodeRegister, registerIndex } from '../../orderer/consenter/vote-board.ts';
import { Consenter } from '../../orderer/replica/replica-runner.ts';
import { config, genesis } from '../consensus/fixtures.ts';

const digest = 'ab'.repeat(32);

/** Replica 1 of four, without surroundings: it can only receive. */
function createConsenter(isAuthentic: boolean) {
  const log: string[] = [];
  const { n, window, referencesMax } = config;
  const { sha256 } = referenceBulk;
  const context: CodecContext = { epoch: new Uint8Array(32), n, window, referencesMax, sha256 };
  const dependencies = {
    context,
    transport: { send: () => true },
    authenticator: { verify: () => isAuthentic },
    trace: (message: string, { reason }: { reason: string }) => log.push(`${message}: ${reason}`),
  } as unknown as ConstructorParameters<typeof Consenter>[2];
  const replica = initialState(config, { certificate: genesis });
  return { consenter: new Consenter(replica, 1, dependencies), log };
}

const { kind, bytes } = encodeFrame({
  kind: 'checkpoint',
  sequence: 4,
  height: 1,
  tip: digest,
  state: digest,
  proof: 'ab'.repeat(64),
});

t.test(
  'consenter: signatures beyond the limit of a tick are not verified, and logged',
  async (t) => {
    const { consenter, log } = createConsenter(true);
    const ignored = 'message ignored: too many signatures in one tick';
    for (let i = 0; i < 16; i++) t.ok(consenter.onFrame(2, kind, bytes));
    t.notOk(log.includes(ignored));
    t.ok(consenter.onFrame(2, kind, bytes));
    t.ok(log.includes(ignored));
  },
);

t.test('consenter: invalid signatures and older registers are logged', async (t) => {
  const { consenter, log } = createConsenter(false);
  t.notOk(consenter.onFrame(2, kind, bytes));
  for (const view of [3, 2]) {
    const vote = { kind: 'prepare', view, sequence: 1, digest } as const;
    t.ok(consenter.onRegister(2, registerIndex(config.window, vote), encodeRegister(vote)));
  }
  t.strictSame(log, [
    'message rejected: invalid signature',
    'register ignored: older than the last one in this register',
  ]);
});
