/**
 * `npm run bench:links` measures four orderers whose uplinks are narrow. It needs root. Clients send large transactions to
 * one orderer, first alone, and then while another gets small ones.
 */
import { parseArgs } from 'node:util';
import { startClients } from '../networks/hosted-clients.ts';
import { ids, primaryOf, startHostedNetwork } from '../networks/hosted-network.ts';

const { values } = parseArgs({
  options: {
    'round-trip': { type: 'string', default: '40' },
    mbits: { type: 'string', default: '100,20' },
    bytes: { type: 'string', default: '100000,1000000' },
    clients: { type: 'string', default: '1,8,32' },
    /** The time that the link needs for the transactions of one load. */
    seconds: { type: 'string', default: '8' },
    'at-primary': { type: 'boolean', default: false },
    /** The `out/orderer/main.js` of another version. */
    program: { type: 'string' },
  },
});
const numbersOf = (list: string): number[] => list.split(',').map(Number);
const median = (list: readonly number[]): number =>
  list.toSorted((a, b) => a - b)[list.length >> 1]!;

const teardowns: (() => unknown)[] = [];
const owner = { teardown: (step: () => unknown) => void teardowns.unshift(step) };
const network = await startHostedNetwork(owner, {
  roundTripMs: Number(values['round-trip']),
  ...(values.program !== undefined && { program: values.program }),
});
const countBytes = (): number =>
  ids.reduce((sum, id) => sum + network.hostOf(id).countSentBytes(), 0);

async function measure(mbits: number, bytes: number, clients: number) {
  const primary = primaryOf(await network.waitUntilReady());
  const [backup, other] = ids.filter((id) => id !== primary.id) as [number, number];
  const small = { clients: 1, bytes: 100 };
  const idle = await startClients(network, other, { ...small, count: 15 }).results;
  const allowedRate = (125_000 * mbits) / (3 * bytes);
  const count = Math.ceil((Number(values.seconds) * allowedRate) / (clients === 1 ? 3 : 1));
  const origin = values['at-primary'] ? primary.id : backup;
  const runLoad = () => startClients(network, origin, { clients, bytes, count }).results;
  const bytesBefore = countBytes();
  const { ms } = await runLoad();
  const sentBytes = countBytes() - bytesBefore;
  // The votes for the small transactions would count as bytes, so the load runs once more for them.
  const beside = startClients(network, other, small);
  await runLoad();
  beside.stop();
  const { latenciesMs } = await beside.results;
  const { view } = primaryOf(await network.waitUntilReady());
  const rate = (1000 * count) / ms;
  return [
    `${mbits} Mbit/s, ${clients} × ${bytes} bytes: ${rate.toFixed(1)} a second`,
    `${(rate / allowedRate).toFixed(2)} of the link`,
    `${(sentBytes / (3 * count * bytes)).toFixed(2)} times the needed bytes`,
    `small ones ${(median(latenciesMs) / median(idle.latenciesMs)).toFixed(2)} times their ${median(idle.latenciesMs).toFixed(0)} ms`,
    `longest ${Math.max(...latenciesMs).toFixed(0)} ms`,
    `${Number(view) - Number(primary.view)} view changes`,
  ].join(', ');
}

try {
  for (const mbits of numbersOf(values.mbits)) {
    for (const id of ids) network.hostOf(id).limitUplink(mbits);
    for (const bytes of numbersOf(values.bytes))
      for (const clients of numbersOf(values.clients))
        console.log(await measure(mbits, bytes, clients));
  }
} finally {
  for (const step of teardowns) await step();
}
