/** One schedule of the search: a client makes a few calls in a world with liars. */
import { AssertionError } from 'node:assert';
import { Client } from '../../../client/client.ts';
import { hasUnknownOutcome, ProblemError } from '../../../client/transport/request.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { calls } from './calls.ts';
import { outageMs, World } from './world.ts';

const callsPerSchedule = 3;
/** No call may take longer. A stream repeats its requests for ten minutes, and bare data is tried at each orderer. */
const deadlineMs = 1_500_000;
/** While enough correct orderers answer, no call may wait for the deadline of a liar's response. */
const promptMs = 100_000;
/** A submission of envelopes must not even wait for the timeout that it has given a liar. */
const promptSubmissionMs = 30_000;

/** Returns what the client has done wrong, if anything. */
export async function runSchedule(seed: bigint): Promise<string | undefined> {
  const world = new World(seed);
  const { random, time, condition } = world;
  const options = { orderers: world.urls, fetch: world.fetch };
  const trust = { crypto, genesis: world.twin.genesis };
  const client = new Client(random.chance(0.7) ? { ...options, trust } : options);
  const context = { world, client, writeOnly: new Client({ ...options, token: 'writer' }) };
  try {
    for (let count = 0; count < callsPerSchedule; count++) {
      const [name, call] = random.pick(Object.entries(calls));
      const startMs = time.nowMs;
      const result = await time.run(call(context), deadlineMs);
      const isOut =
        condition === 'lasting outage' || (condition === 'outage' && startMs < outageMs);
      const tookMs = time.nowMs - Math.max(startMs, condition === 'outage' ? outageMs : 0);
      const fault = judge(result, { isOut, tookMs, name, world });
      if (fault !== undefined) return `seed ${seed}, ${name}: ${fault} (${world.describe()})`;
      // A block that a stream has waited for must not arrive during the next call.
      await time.run(time.sleep(8_000), deadlineMs);
    }
    return undefined;
  } finally {
    await time.close();
  }
}

type Circumstances = {
  readonly isOut: boolean;
  readonly tookMs: number;
  readonly name: string;
  readonly world: World;
};

function judge(
  result: PromiseSettledResult<void> | undefined,
  { isOut, tookMs, name, world }: Circumstances,
) {
  if (result === undefined) return 'it hangs';
  const error = result.status === 'rejected' ? result.reason : undefined;
  if (error instanceof AssertionError) return error.message;
  // With pruning, a liar can name a block as the oldest that only some correct orderers have.
  if (error instanceof ProblemError && error.code === 'pruned' && world.condition === 'pruning')
    return undefined;
  const isOfClient = error instanceof AggregateError || hasUnknownOutcome(error);
  if (error !== undefined && !isOfClient) return `it throws ${error.stack}`;
  // The orderers may come back just after the time for repeating, if nothing has held the call open.
  const hasFailedInOutage = isOut && (world.condition === 'lasting outage' || tookMs < 10_000);
  if (error !== undefined && !hasFailedInOutage)
    return `it fails although enough orderers answer: ${error.message}`;
  // A liar may hold bare data until its timeout.
  const mayWait = world.condition === 'lasting outage' || /Data|without a signer/.test(name);
  const msMax = /^submit(List)?\b/.test(name) ? promptSubmissionMs : promptMs;
  return tookMs > msMax && !mayWait ? `it takes ${Math.round(tookMs / 1000)} s` : undefined;
}
