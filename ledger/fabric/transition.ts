/** Checks the parts of a channel config that must not change from one config to the next. */

import { hasConsenterIds, hasOrganizationEndpoints } from './capabilities.ts';
import type { FabricConfig } from './config.ts';
import { ConfigError } from './message.ts';
import type { Msp } from './msp/msp.ts';

/** Throws in Fabric's words if `next` cannot follow `current`. */
export function checkTransition(current: FabricConfig, next: FabricConfig): void {
  const [before, after] = [current.values, next.values];
  const [oldType, newType] = [current.consensus.type, next.consensus.type];
  // The same capabilities allow both changes.
  if (!hasOrganizationEndpoints(before.capabilities) && oldType !== newType) {
    throw new ConfigError(`attempted to change consensus type from ${oldType} to ${newType}`);
  }
  if (!hasConsenterIds(before.capabilities) && hasConsenterIds(after.capabilities)) {
    for (const [name, { endpoints }] of after.orderer.organizations) {
      if (endpoints.length > 0) continue;
      const error = 'illegal orderer config update detected';
      throw new ConfigError(`${error}: endpoints of org ${name} are missing`);
    }
  }
  const mspsOf = (organizations: typeof before.orderer.organizations) =>
    new Map([...organizations].map(([name, { msp }]) => [name, msp]));
  const orderers = [before, after].map(({ orderer }) => mspsOf(orderer.organizations));
  checkMspIds('orderer', orderers[0], orderers[1]);
  if (before.applications !== undefined && after.applications === undefined) {
    throw new ConfigError('current config has application section, but new config does not');
  }
  checkMspIds('application', before.applications, after.applications);
  if (!before.hasConsortiums && after.hasConsortiums) {
    throw new ConfigError('current config has no consortiums section, but new config does');
  }
}

type Msps = ReadonlyMap<string, Msp> | undefined;

function checkMspIds(kind: string, before: Msps, after: Msps): void {
  for (const [name, { id }] of before ?? []) {
    const newId = after?.get(name)?.id ?? id;
    if (newId === id) continue;
    throw new ConfigError(`${kind} org ${name} attempted to change MSP ID from ${id} to ${newId}`);
  }
}
