/** Limits that an operator raises, and gateways that cannot follow. */
import { join } from 'node:path';
import t from 'tap';
import { changeLimits } from '../../coordination/chain/change-limits.ts';
import { Follower, type FollowerOptions } from '../../coordination/chain/follower.ts';
import { OperatorLink } from '../../coordination/chain/operator-link.ts';
import { readSnapshot, writeSnapshot } from '../../coordination/chain/snapshot-file.ts';
import { defaultLimits } from '../../coordination/state/limits.ts';
import { codes, opcodes } from '../../coordination/wire/protocol.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import type { MemoryChain } from './memory-chain.ts';
import { createBody, jute } from './raw-client.ts';
import { startGateway } from './service.ts';

t.jobs = 2;

const followerOf = (chain: MemoryChain): FollowerOptions => ({
  credentials: chain.credentials,
  orderers: [chain.connect()],
  log: () => {},
});

t.test('limits: a raised one applies at all gateways, and after a snapshot', async (t) => {
  const { chain, gateway } = await startGateway(t);
  const body = createBody('/large', 'x'.repeat(3 << 20)).finish();
  const bytes = jute().int(opcodes.create).raw(body).finish();
  const createLarge = () =>
    OperatorLink.use(followerOf(chain), async (link) => {
      const session = await link.openSession(60_000, []);
      return (await link.submit({ kind: 'request', session, bytes })).code;
    });
  t.equal(await createLarge(), codes.malformed);
  await t.rejects(changeLimits(followerOf(chain), { requestBytes: 5 }), /outside of its range/);
  const limits = await changeLimits(followerOf(chain), { requestBytes: 4 << 20 });
  t.strictSame(limits, { ...defaultLimits, requestBytes: 4 << 20 });
  t.equal(await createLarge(), codes.ok);
  const { appliedChain } = gateway.follower;
  await until(() => appliedChain.state.tree.get('/large') !== undefined);
  const file = join(await makeTempFolder(t), 'snapshot');
  await writeSnapshot(file, appliedChain, chain.credentials);
  t.strictSame((await readSnapshot(file, chain.credentials)).appliedChain.state.limits, limits);
});

t.test(
  'limits: a gateway of version 0.2 prevents a change, and is reported after one',
  async (t) => {
    const { chain, gateway, logged } = await startGateway(t);
    // Such a gateway has a low number, and writes as long as any session exists.
    const outdated = await Follower.open(followerOf(chain));
    Object.assign(outdated.sequencer, { gateway: 7 });
    t.teardown(() => outdated.close());
    let isRunning = true;
    const onBlockEnd = (): void => {
      if (isRunning && outdated.appliedChain.state.sessions.size > 0)
        setTimeout(() => outdated.sequencer.heartbeat(), 100);
    };
    outdated.start({ onEvent() {}, onConfirmed() {}, onBlockEnd });
    const raise = () => changeLimits(followerOf(chain), { sessions: 200_000 });
    await t.rejects(raise(), /gateways of version 0.2 are running \(1\)/);
    t.strictSame(await changeLimits(followerOf(chain), {}), defaultLimits);
    isRunning = false;
    await until(() => raise().then(Boolean, () => false));
    outdated.sequencer.heartbeat();
    await until(() => gateway.follower.outdatedBundles > 0);
    t.match(logged.at(-1), { level: 'error', message: 'a gateway of version 0.2 is running' });
  },
);
