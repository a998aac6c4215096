/** Tells the operator what the restart of a REST network gives up, as far as this machine can know it. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Survey } from '../channel/administration.ts';
import { ordererHome } from '../network/home.ts';
import { readNewestConfig } from '../network/newest-config.ts';
import { Failure } from '../terminal/failure.ts';
import {
  describeLaterLedger,
  findLaterLedger,
  type RestartPoint,
  withReplacedLedgers,
} from './later-ledgers.ts';
import { describeUndoneChanges, undoneChangesWarning } from './undone-changes.ts';

/** `name`: undefined for the first channel. */
export type ChannelPoint = RestartPoint & { readonly name: string | undefined };

export const ofChannel = (name: string | undefined): string =>
  name ? ` of channel "${name}"` : '';

const channelFolderIn = (folder: string, name: string | undefined): string =>
  name === undefined ? folder : join(folder, 'channels', name);

export async function describeRisks(
  { home, local, responders }: Survey,
  points: readonly ChannelPoint[],
  lost: readonly number[],
): Promise<string> {
  const blocks = points.map(({ name, height }) => `block ${height - 1}${ofChannel(name)}`);
  const lines = [
    `The restart continues after ${blocks.join(', ')}, the newest that is left. If orderers that have lost their folder or journal had later blocks, their transactions are lost, and their receipts no longer match the chain.`,
    undoneChangesWarning,
  ];
  // Also the folders of orderers that were replaced or removed, or were still joining.
  const folders = (local ? readdirSync(home) : [])
    .filter((name) => /^orderer\d+((\.\d+)?\.old)?$/.test(name))
    .map((name) => join(home, name));
  for (const point of points) {
    const ledgers = withReplacedLedgers(folders.map((each) => channelFolderIn(each, point.name)));
    const later = await findLaterLedger(ledgers, point);
    if (later !== undefined) lines.push(describeLaterLedger(point, later));
    const recorded = readNewestConfig(home, point.config.channel);
    lines.push(...describeUndoneChanges(point, [later?.config, recorded]));
  }
  if (lost.length > 0)
    lines.push(`If the orderers ${lost.join(', ')} continue elsewhere, there will be two chains.`);
  for (const { id } of responders)
    if (lost.includes(id)) lines.push(`Orderer ${id} is named as lost, but is running.`);
  return lines.join('\n');
}

/** Throws a Failure if an orderer that is named as lost has its ledger here, with blocks that the others lack. */
export async function requireNoLaterBlocks(
  { home, local }: Survey,
  points: readonly ChannelPoint[],
  lost: readonly number[],
): Promise<void> {
  for (const id of local ? lost : []) {
    for (const point of points) {
      const folder = channelFolderIn(ordererHome(home, id), point.name);
      const later = await findLaterLedger([folder], point);
      if (later === undefined) continue;
      throw new Failure(
        'unverified',
        `Orderer ${id} is named as lost, but has the blocks up to ${later.height - 1}${ofChannel(point.name)}, and the others only those up to ${point.height - 1}. Nothing was changed. Run the command without that orderer after --replace, or give its blocks up with --accept-loss ${id}.`,
      );
    }
  }
}
