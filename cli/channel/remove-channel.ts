/** Removes a further channel at all orderers. Only with the administrator's key do they delete it at once. */
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure, throwFailures } from '../../base/failure.ts';
import { syncEntry } from '../../base/io/durable-folder.ts';
import { withEnding } from '../../base/io/durable-write.ts';
import { toHex } from '../../base/text.ts';
import { deletionMessage } from '../../ledger/channel-deletion.ts';
import { votersOf } from '../../ledger/config/administrators.ts';
import { configsUpTo } from '../../ledger/verify/anchor.ts';
import type { Responder } from '../client/responders.ts';
import { fetchDeletionChallenge, leaveChannel } from '../network/channels.ts';
import { grantAdministratorRole } from '../network/clients.ts';
import { channelFile } from '../network/home.ts';
import { newestConfigFile } from '../network/newest-config.ts';
import type { Survey } from './administration.ts';
import { fetchConfig, findAdministrator, requireOwner } from './config-change.ts';
import { fetchChannelLists, findJoined, findSilent } from './network-channels.ts';

/** Without `yes`, it only lists what it would delete. A `key` that was named must be the administrator's. */
export async function removeChannel(
  survey: Survey,
  name: string,
  { yes, key }: { readonly yes?: true; readonly key?: string },
): Promise<void> {
  const { home, config, responders } = survey;
  if (name === config.channel)
    throw new Failure('usage', `"${name}" is the first channel, which cannot be removed.`);
  requireOwner(config);
  const joined = findJoined(await fetchChannelLists(survey), name);
  const file = channelFile(home, name);
  // All orderers must respond: one that kept the channel could not join a later channel of the same name.
  throwFailures(findSilent(survey, 'Start it, or replace it. Nothing was deleted.').values());
  if (joined.length === 0 && !existsSync(file))
    throw new Failure(
      'failed',
      `There is no channel "${name}". \`verbatim network channels\` lists them.`,
    );
  const approve = await openApprover(survey, name, key !== undefined);
  const lines = [
    approve
      ? `Removing channel "${name}" deletes for good:`
      : `Removing channel "${name}" without the administrator's key deletes after a week, or in version 0.4 at once:`,
    ...joined.map(
      ({ id, height }) =>
        `  at orderer ${id}: its ledger with ${Number(height)} blocks, and its journal`,
    ),
  ];
  if (approve && existsSync(file))
    lines.push(`  ${file}, without which its receipts cannot be verified`);
  console.log(lines.join('\n'));
  if (!yes) throw new Failure('usage', 'Nothing was deleted. Add --yes to remove it.');
  await grantAdministratorRole(home);
  const results = await Promise.allSettled(
    responders.map(async (each) => leaveChannel(each.url, each.id, name, await approve?.(each))),
  );
  throwFailures(results.flatMap((result) => (result.status === 'rejected' ? result.reason : [])));
  await rm(newestConfigFile(home, name), { force: true });
  if (!existsSync(file)) return;
  if (approve) await rm(file);
  else await keepBlock0(file, name);
  await syncEntry(dirname(file));
}

/** Returns the function that signs for one orderer; undefined if this machine has no key that suffices. */
async function openApprover({ urls, adminKey }: Survey, channel: string, isRequired: boolean) {
  const config = await fetchConfig(urls);
  const find = () => findAdministrator(config, adminKey).signer;
  const signer = isRequired ? find() : attempt(find);
  if (signer === undefined || votersOf(config).quorum > 1) return undefined;
  const network = toHex(configsUpTo(config)[0]!.hash);
  return async ({ url, id: orderer }: Responder): Promise<Uint8Array | undefined> => {
    const challenge = await fetchDeletionChallenge(url, orderer);
    if (challenge === undefined) return undefined;
    return signer.sign(deletionMessage({ network, orderer, channel, challenge }));
  };
}

async function keepBlock0(file: string, name: string): Promise<void> {
  const kept = withEnding(`${dirname(file)}/${name}`, `.${Date.now()}.removed`);
  await rename(file, kept);
  console.log(
    `To bring it back, rename ${kept} to ${name}.block, and run \`verbatim network channels add ${name}\`.`,
  );
}
