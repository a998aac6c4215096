/**
 * Restores orderers from snapshots of their disks, taken at different moments while they ran, as
 * `docs/backup.md` says.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { ordererHome } from '../../cli/network/home.ts';
import type { Random } from '../consensus/core-simulation/random.ts';
import type { ReportedTransaction } from './reported-transactions.ts';
import type { Site } from './scenarios.ts';
import type { VirtualDisk } from './virtual-disk.ts';

/** How many orderers are restored, one case after the other. */
const casesOf = ({ faultModel: { n, f } }: Site) =>
  [
    { restored: f },
    { restored: f + 1 },
    { restored: n, deletesJournals: true },
    // Against the manual: what the copies have must stay all the same.
    { restored: n },
  ] as const;

/**
 * Restores some orderers on the mounted disk from the images, starts the network, and returns the
 * transactions that it must have.
 */
export async function restoreSnapshots(
  site: Site,
  disk: VirtualDisk,
  images: readonly string[],
  round: number,
  random: Random,
): Promise<readonly ReportedTransaction[]> {
  const { ids } = site;
  const cases = casesOf(site);
  const { restored, ...options } = cases[round % cases.length]!;
  const left = [...ids];
  for (let count = 0; count < restored; count++) {
    const [id = 0] = left.splice(random.below(left.length), 1);
    disk.copyFrom(random.pick(images), ordererHome(site.home, id));
  }
  if ('deletesJournals' in options)
    for (const id of ids) rmSync(join(ordererHome(site.home, id), 'journal'), { recursive: true });
  const heights = (await site.run('scrub')).matchAll(/: (\d+) blocks, 0 damaged/g);
  const height = Math.max(...[...heights].map(([, blocks]) => Number(blocks)));
  await site.network('up').catch(async (error) => {
    if (!error.message.includes('`verbatim network restart`')) throw error;
    await site.network('restart');
  });
  // Without an intact orderer, what is newer than the newest copy is lost.
  return restored < ids.length
    ? site.reported
    : site.reported.filter(({ block }) => Number(block) < height);
}
