/** Adds, removes and replaces consenters of a running channel, each with one config update. */

import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import { type LocalIdentity, loadLocalMsp } from '../../fabric/settings/local-msp.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { emptyGroup } from '../../ledger/fabric/config-tree.ts';
import { proposeUpdate } from '../../ledger/fabric/update.ts';
import type { FabricConsenter } from '../../ledger/fabric/values.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import { findConsenter } from '../channel/administration.ts';
import { requireRemovable, requireRoom } from '../machine/network-file.ts';
import { waitOut } from '../terminal/progress.ts';
import { type ConsenterChange, createConsenterUpdate, signConfigUpdate } from './config-update.ts';
import {
  broadcast,
  type ChannelAccess,
  type ConfigInForce,
  fetchConfig,
} from './orderer-client.ts';

/** Time for a config update to be ordered. */
const updateTimeoutMs = 60_000;
/** After this time, it is also given to the next orderer. */
const resubmitMs = 10_000;

/** Throws a Failure that names the folder if it has no identity with its key. */
export function loadAdministrator(id: string, folder: string): LocalIdentity {
  try {
    return loadLocalMsp({ id, folder }).identity;
  } catch (error) {
    throw new Failure('configuration', `${folder}: ${(error as Error).message}`);
  }
}

export type CreateChange = (config: ConfigInForce) => ConsenterChange | Promise<ConsenterChange>;

/** Signs the update, if the config needs one. Throws a Failure if it would be rejected, or lacks a quorum. */
export async function checkChange(access: ChannelAccess, change: CreateChange) {
  const config = await fetchConfig(access);
  const envelope = signChange(config, await change(config), access.administrators);
  if (envelope === undefined) return undefined;
  const proposal = proposeUpdate(nodeCrypto, config, envelope);
  if (proposal.kind === 'rejected') throw new Failure('rejected', proposal.why);
  await access.requireQuorum?.(config, proposal.next);
  return { config, envelope, next: proposal.next };
}

/**
 * Changes the consenters, and resolves when the change is in force. Does nothing if the config has
 * them already.
 */
export async function changeConsenters(access: ChannelAccess, change: CreateChange): Promise<void> {
  const update = await checkChange(access, change);
  if (update === undefined) return;
  const { config, envelope, next } = update;
  // A rejection is final. The next orderer may have an earlier version, and accept a setting that it does not know.
  await broadcast(access, envelope);
  const waitUntilInForce = (timeoutMs: number) =>
    waitOut(timeoutMs, async () =>
      hasChanges(await fetchConfig(access), config, next)
        ? undefined
        : `The config update was accepted, and is not in force after ${updateTimeoutMs / 1000} s. Run the same command again to continue.`,
    );
  // A faulty orderer may accept the update and drop it.
  const { addresses = [], needed = 0 } = access.witnesses ?? {};
  for (const address of addresses.slice(0, needed)) {
    if ((await waitUntilInForce(resubmitMs)) === undefined) return;
    await broadcast({ ...access, address }, envelope).catch(() => {});
  }
  const problem = await waitUntilInForce(updateTimeoutMs);
  if (problem !== undefined) throw new Failure('timeout', problem);
}

/**
 * True if `present` has the orderers' values and policies that differ from `before` to `after`. A later
 * sequence does not show that: an orderer can drop the update, and cause a config that changes nothing.
 */
function hasChanges(present: FabricConfig, before: FabricConfig, after: FabricConfig): boolean {
  const [found, old] = [ordererItems(present), ordererItems(before)];
  const isApplied = [...ordererItems(after)].every(([name, bytes]) =>
    [old, found].some((items) => equalBytes(items.get(name) ?? empty, bytes)),
  );
  return isApplied && present.sequence > before.sequence;
}

function ordererItems({ channelGroup }: FabricConfig): ReadonlyMap<string, Uint8Array> {
  const { values, policies } = channelGroup.groups.get('Orderer') ?? emptyGroup;
  const items = new Map<string, Uint8Array>();
  for (const [name, { value }] of values) items.set(`value ${name}`, value);
  for (const [name, { policy }] of policies) items.set(`policy ${name}`, policy?.value ?? empty);
  return items;
}

/**
 * The envelope of a config update, signed by these administrators. Undefined if the config has these
 * consenters already.
 */
export function signChange(
  config: FabricConfig,
  change: ConsenterChange,
  administrators: ChannelAccess['administrators'],
): Uint8Array | undefined {
  const update = createConsenterUpdate(config, change);
  return update && signConfigUpdate(config.channel, update, administrators);
}

/** Adds a consenter. One with the same address is an error. */
export function addConsenter(
  config: FabricConfig,
  consenter: Omit<FabricConsenter, 'id'> & { readonly id?: number },
): ConsenterChange {
  const present = config.consenters.find((each) => hasSameAddress(each, consenter));
  if (present !== undefined && !hasSameCertificates(present, consenter)) {
    throw new Failure(
      'rejected',
      `Orderer ${present.id} has the address ${formatAddress(consenter)} already. Replace it instead.`,
    );
  }
  if (present !== undefined) return {};
  requireRoom(config.consenters.length, 'rejected');
  requireCounter(config, consenter);
  const id = consenter.id ?? Math.max(0, ...config.consenters.map((each) => each.id)) + 1;
  return {
    consenters: [...config.consenters, { ...consenter, id }],
    endpoints: changeEndpoints(config, undefined, consenter),
  };
}

/** Removes consenter `id`, unless it was removed before. */
export function removeConsenter(config: FabricConfig, id: number): ConsenterChange {
  const removed = config.consenters.find((each) => each.id === id);
  if (removed === undefined) return {};
  requireRemovable(
    config.faultModel,
    `Add another one first, or replace orderer ${id}.`,
    'rejected',
  );
  return {
    consenters: config.consenters.filter((each) => each !== removed),
    endpoints: changeEndpoints(config, removed, undefined),
  };
}

/** Gives consenter `id` other certificates, another address or another counter. */
export function replaceConsenter(
  config: FabricConfig,
  id: number,
  consenter: Omit<FabricConsenter, 'id'>,
): ConsenterChange {
  const replaced = findConsenter(config, id);
  requireCounter(config, consenter);
  const isListed =
    hasSameAddress(replaced, consenter) &&
    hasSameCertificates(replaced, consenter) &&
    equalBytes(replaced.counter?.key ?? empty, consenter.counter?.key ?? empty);
  if (isListed) return {};
  return {
    consenters: config.consenters.map((each) => (each === replaced ? { ...consenter, id } : each)),
    endpoints: changeEndpoints(config, replaced, consenter),
  };
}

function requireCounter(
  { faultModel: { name } }: FabricConfig,
  { counter }: Pick<FabricConsenter, 'counter'>,
): void {
  if ((name === 'hybrid') === (counter !== undefined)) return;
  const advice = counter
    ? 'Leave out --counter.'
    : 'Name the counter of the orderer with --counter.';
  throw new Failure('usage', `The channel has the fault model ${name}. ${advice}`);
}

const hasSameAddress = (a: Place, b: Place): boolean => a.host === b.host && a.port === b.port;

/** `present`: a consenter of the config. In some Raft channels it has TLS certificates only. */
function hasSameCertificates(
  present: FabricConsenter,
  consenter: Omit<FabricConsenter, 'id'>,
): boolean {
  const isEqual = (key: 'identity' | 'serverTlsCertificate') =>
    present[key].trim() === consenter[key].trim();
  return isEqual('serverTlsCertificate') && (present.mspId === '' || isEqual('identity'));
}

type Place = Pick<FabricConsenter, 'host' | 'port' | 'mspId'>;

/** The endpoints without the address of `removed`, and with that of `added`. */
function changeEndpoints(
  { ordererEndpoints }: FabricConfig,
  removed: Place | undefined,
  added: Place | undefined,
): FabricConfig['ordererEndpoints'] {
  if (added && !ordererEndpoints.some(({ mspId }) => mspId === added.mspId)) {
    throw new Failure(
      'rejected',
      `The channel has no orderer organisation ${added.mspId}. Add the organisation to the channel config first.`,
    );
  }
  return ordererEndpoints.map(({ mspId, endpoints }) => {
    const [before, after] = [removed, added].map((place) =>
      place && ['', mspId].includes(place.mspId) ? formatAddress(place) : undefined,
    );
    const others = endpoints.filter((address) => address !== before || address === after);
    const isListed = after === undefined || others.includes(after);
    return { mspId, endpoints: isListed ? others : [...others, after] };
  });
}
