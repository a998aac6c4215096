/**
 * `verbatim bench lanes`: sends the messages of the protocol by one-sided writes, by messages in
 * one queue, and with payload that the receivers read. The passive followers of DARE and APUS are
 * measured as a reference.
 *
 * Orderers use one-sided writes because of these µs of CPU per decision, with batches of 66 kB
 * (`--replicas 4,16`, on two cores of an AMD EPYC):
 *
 *     provider  replicas  writes  messages  reads  passive
 *     shm              4     283       408    422       11
 *     shm             16   2,393     3,451  4,124       92
 *     tcp              4     726       736    965      311
 *     tcp             16   4,578     6,398  8,830    1,827
 */
import { join } from 'node:path';
import { findFreeBasePort } from '../../cli/machine/addresses.ts';
import { transportHost } from '../../cli/network/home.ts';
import { providerOption } from '../../cli/terminal/output.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { withLoad } from '../harness/load-processes.ts';
import { figuresOf, measureLoad } from '../harness/measure.ts';
import { durationOption, type Flags, listOption, subcommand } from '../harness/subcommand.ts';
import { withHome } from '../harness/temporary-home.ts';
import type { Plan } from './lanes-replica.ts';

const lanesOptions = [
  durationOption(2),
  listOption('--replicas <n,…>', 'numbers of replicas', [3, 16], [4, 7, 10, 16]),
  providerOption(),
] as const;

const depthMax = 16;

async function measure(options: Flags<typeof lanesOptions>) {
  const results = [];
  for (const provider of options.provider ? [options.provider] : (['shm', 'tcp'] as const)) {
    for (const replicas of options.replicas) {
      for (const mode of ['writes', 'messages', 'reads', 'passive'] as const) {
        const run = (depth: number) =>
          runReplicas({ provider, mode, depth }, replicas, options.duration);
        const [sequential, pipelined] = [await run(1), await run(depthMax)];
        results.push({
          provider,
          replicas,
          // Released versions print `ours` for one-sided writes in JSON.
          lanes: mode === 'writes' ? 'ours' : mode,
          /** One sequence at a time: median time between two decisions. */
          'ms each': sequential.p50Ms.toFixed(2),
          /** These two with 16 sequences in progress. The CPU time is that of all replicas. */
          'a second': Math.round(pipelined.perSecond),
          'CPU µs each': Math.round(pipelined.cpuMicros),
        });
      }
    }
  }
  return { results };
}

/** Each replica is a load process. */
function runReplicas(run: Pick<Plan, 'provider' | 'mode' | 'depth'>, n: number, seconds: number) {
  const { provider, mode } = run;
  return withHome(async ({ path }) => {
    const port = await findFreeBasePort(n);
    const addresses = Array.from({ length: n }, (_, i) =>
      provider === 'shm' ? join(path, `${i}`) : `${transportHost(provider)}:${port + i}`,
    );
    const keys = addresses.map(() => generateSigner('ed25519'));
    const publicKeys = keys.map(({ signer }) => signer.publicKeyPem);
    const plans = keys.map(
      ({ privateKeyPem: privateKey }, self): Plan => ({
        ...run,
        self,
        addresses,
        publicKeys,
        privateKey,
      }),
    );
    const { href: module } =
      mode === 'passive'
        ? new URL('passive-replica.js', import.meta.url)
        : new URL('lanes-replica.js', import.meta.url);
    const options = {
      name: `${n} replicas, ${provider}, ${mode}`,
      warmupSeconds: seconds / 2,
      seconds,
    };
    return figuresOf(
      await withLoad({ module, plans }, (load) =>
        measureLoad(load, { ...options, pids: load.pids }),
      ),
    );
  });
}

export const lanesCommand = subcommand(
  'lanes',
  {
    description:
      'compare three ways to send votes and batches (one-sided writes, messages, reads) with a leader that writes to passive followers',
    examples: ['verbatim bench lanes --replicas 4,7'],
    options: lanesOptions,
  },
  measure,
  ({ results }) => ({
    table: results.map((each) => ({ ...each, lanes: each.lanes.replace('ours', 'writes') })),
  }),
);
