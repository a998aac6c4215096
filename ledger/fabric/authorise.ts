/**
 * Computes the config that a config update leads to, if its signers may make these changes. Peers
 * repeat this for each config block, and halt the channel if they get another result.
 *
 * An update has a read set, the elements that it relies on, and a write set, the elements as they are
 * to be. Elements of the write set whose version is not that of the read set are changes.
 */

import type { FabricConfig } from './config.ts';
import {
  buildConfig,
  type ConfigElement,
  type ConfigMap,
  mapConfig,
  nameError,
} from './config-map.ts';
import type { Config, ConfigGroup } from './config-tree.ts';
import {
  type ConfigUpdateEnvelope,
  openConfigUpdate,
  parseConfigUpdate,
  signedUpdate,
} from './envelopes.ts';
import { ConfigError, inContext } from './message.ts';
import type { Evaluator, GroupPolicies, Signers } from './policies.ts';

/** Throws in Fabric's words. `updateEnvelope`: common.Envelope of type CONFIG_UPDATE. */
export function applyUpdate(current: FabricConfig, updateEnvelope: Uint8Array): Config {
  const update = inContext('error converting envelope to config update', () =>
    openConfigUpdate(updateEnvelope),
  );
  const elements = inContext('error authorizing update', () => authorise(current, update));
  return { sequence: current.sequence + 1, channelGroup: buildConfig(elements) };
}

/** The elements in force and the changed ones. */
function authorise(current: FabricConfig, envelope: ConfigUpdateEnvelope): ConfigMap {
  const update = parseConfigUpdate(envelope.update);
  if (update.channel !== current.channel) {
    const channels = `'${update.channel}' but envelope for channel '${current.channel}'`;
    throw new ConfigError(`ConfigUpdate for channel ${channels}`);
  }
  const readSet = inContext('error mapping ReadSet', () => mapSet(update.readSet));
  inContext('error validating ReadSet', () => checkReadSet(current.elements, readSet));
  const writeSet = inContext('error mapping WriteSet', () => mapSet(update.writeSet));
  const changes = [...writeSet].filter(
    ([key, { item }]) => readSet.get(key)?.item.version !== item.version,
  );
  const signers = current.signers(signedUpdate(envelope));
  inContext('error validating DeltaSet', () => checkChanges(current, changes, signers));
  return new Map([...current.elements, ...changes]);
}

const mapSet = (group: ConfigGroup | undefined): ConfigMap =>
  group ? mapConfig(group) : new Map();

function checkReadSet(elements: ConfigMap, readSet: ConfigMap): void {
  for (const [key, { item }] of readSet) {
    const existing = elements.get(key)?.item;
    if (existing === undefined) {
      throw new ConfigError(
        `existing config does not contain element for ${key} but was in the read set`,
      );
    }
    if (existing.version !== item.version) {
      const versions = `at version ${item.version}, but it is currently at version ${existing.version}`;
      throw new ConfigError(`proposed update requires that key ${key} be ${versions}`);
    }
  }
}

function checkChanges(
  { elements, policies }: FabricConfig,
  changes: readonly (readonly [string, ConfigElement])[],
  signers: Signers,
): void {
  if (changes.length === 0) {
    throw new ConfigError('delta set was empty -- update would have no effect');
  }
  for (const [key, { item }] of changes) {
    const error = policyNameError(item.modPolicy);
    if (error !== undefined) {
      throw new ConfigError(`invalid mod_policy for element ${key}: ${error}`);
    }
    const existing = elements.get(key);
    const attempt = `set key ${key} to version ${item.version}`;
    if (existing === undefined) {
      if (item.version === 0) continue; // a new element changes its group, whose policy decides
      throw new ConfigError(`attempted to ${attempt}, but key does not exist`);
    }
    const { version, modPolicy } = existing.item;
    if (item.version !== version + 1) {
      throw new ConfigError(`attempt to ${attempt}, but key is at version ${version}`);
    }
    const policy = policyFor(policies, existing);
    if (policy === undefined) {
      throw new ConfigError(`unexpected missing policy ${modPolicy} for item ${key}`);
    }
    const reason = signers.check(policy);
    if (reason !== undefined) throw new ConfigError(`policy for ${key} not satisfied: ${reason}`);
  }
}

function policyNameError(name: string): string | undefined {
  if (name === '') return 'mod_policy not set';
  const errors = name.replace(/^\//, '').split('/').map(nameError);
  const index = errors.findIndex((error) => error !== undefined);
  return index < 0 ? undefined : `path element at ${index} is invalid: ${errors[index]}`;
}

/**
 * The policy that allows changes of an element. Its name is absolute, or relative to the group that
 * the element is or belongs to.
 */
export function policyFor(root: GroupPolicies, element: ConfigElement): Evaluator | undefined {
  const { kind, path, name, item } = element;
  const groups = kind === 'group' ? [...path, name] : path;
  const group = item.modPolicy.startsWith('/') ? root : root.group(groups.slice(1));
  return group?.find(item.modPolicy);
}
