/** Names the changes of a channel config that a restart undoes, because they were made after its last block. */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { RestartPoint } from '../../orderer/restart/operator/procedure.ts';
import { describeWriters } from '../channel/writers.ts';

/** `known`: configs of the channel from elsewhere than its orderers. Empty if none of them is later than `point`. */
export function describeUndoneChanges(
  { config, height }: RestartPoint,
  known: readonly (ChannelConfig | undefined)[],
): string[] {
  const [later] = known
    .filter((each) => each !== undefined)
    .filter(({ block, sequence }) => block >= height && sequence > config.sequence)
    .sort((a, b) => b.block - a.block);
  if (later === undefined) return [];
  const changes = [
    ...describeWriterChanges(config, later),
    ...describeAdministratorChanges(config, later),
    ...describeMemberChanges(config, later),
    ...describeSettingChanges(config, later),
  ];
  const heading = `Channel "${config.channel}": the config of block ${config.block} is in force again in place of that of block ${later.block}.`;
  if (later.fabricConfig !== undefined)
    changes.push(
      'Changes of organisations, policies and revoked certificates are not listed here.',
    );
  return changes.length === 0 ? [] : [heading, ...changes.map((change) => `  ${change}`)];
}

const missingIn = <Item>(list: readonly Item[], items: readonly Item[]): Item[] =>
  [...new Set(items)].filter((item) => !list.includes(item));

function describeWriterChanges(config: ChannelConfig, later: ChannelConfig): string[] {
  // A change of the setting `writers` is listed with the other settings.
  if (config.settings.writers !== later.settings.writers) return [];
  const clientsOf = (each: ChannelConfig) =>
    describeWriters(each).flatMap(({ orderer, fingerprint }) => (orderer ? [] : fingerprint));
  const [restored, undone] = [clientsOf(config), clientsOf(later)];
  return [
    ...missingIn(undone, restored).map(
      (key) =>
        `Writer ${key} was removed, and can write again until \`verbatim network writers remove ${key} --channel ${config.channel}\`.`,
    ),
    ...missingIn(restored, undone).map((key) => `Writer ${key} was added, and cannot write now.`),
  ];
}

function describeAdministratorChanges(config: ChannelConfig, later: ChannelConfig): string[] {
  const keysOf = ({ administrators }: ChannelConfig) =>
    administrators.map((identity) => describeCreator(nodeCrypto.sha256, identity).fingerprint);
  const [restored, undone] = [keysOf(config), keysOf(later)];
  return [
    ...missingIn(undone, restored).map(
      (key) => `Administrator ${key} was removed, and is an administrator again.`,
    ),
    ...missingIn(restored, undone).map(
      (key) => `Administrator ${key} was added, and is no administrator now.`,
    ),
  ];
}

function describeMemberChanges(config: ChannelConfig, later: ChannelConfig): string[] {
  const ids = [...config.consenters, ...later.consenters].map(({ id }) => id);
  return [...new Set(ids)].flatMap((id) => {
    const [restored, undone] = [config, later].map(
      ({ consenters }) => consenters.find((member) => member.id === id)?.identity,
    );
    if (restored === undone) return [];
    if (restored === undefined) return `Orderer ${id} was added, and is no member now.`;
    if (undone === undefined) return `Orderer ${id} was removed, and is a member again.`;
    return `Orderer ${id} got a new key, and its earlier one is valid again.`;
  });
}

function describeSettingChanges(config: ChannelConfig, later: ChannelConfig): string[] {
  const undone: Readonly<Record<string, unknown>> = later.settings;
  return Object.entries(config.settings)
    .filter(([name, value]) => value !== undone[name])
    .map(([name, value]) => `The setting ${name} became ${undone[name]}, and is ${value} again.`);
}
