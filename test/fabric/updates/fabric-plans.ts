/** Channels under Fabric's rules as plain descriptions, and the orderers that can run them. */

import { blockValidationPolicy } from '../../../ledger/fabric/block-validation.ts';
import type { ConfigGroup } from '../../../ledger/fabric/config-tree.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import type { FabricConsenter } from '../../../ledger/fabric/values.ts';
import {
  bftOptions,
  changed,
  ordererOrg,
  policy,
  value,
} from '../../ledger/fabric/test-channel.ts';
import { bft, raftMetadata, withConsenters, withType } from '../../ledger/fabric/test-consensus.ts';
import type { TestCertificate } from '../../support/fabric/certificates.ts';
import { mspConfig, usualNodeOus } from '../../support/fabric/msp-config.ts';
import type { TestIdentity } from '../../support/fabric/organisation.ts';

/** An orderer with its keys, and the entry that describes it correctly. */
export type Machine = {
  readonly entry: FabricConsenter;
  readonly identity: TestIdentity;
  readonly tls: TestCertificate;
};

export const { organisation } = ordererOrg;

export function createMachine(id: number): Machine {
  const host = `orderer${id}.test`;
  const identity = organisation.identity(host, { units: ['orderer'] });
  const tls = organisation.tlsAuthority.issue({ name: host, hosts: [host] });
  const { mspId, certificate } = identity;
  const certificates = {
    clientTlsCertificate: tls.certificate,
    serverTlsCertificate: tls.certificate,
  };
  return {
    identity,
    tls,
    entry: { id, host, port: 7050, mspId, identity: certificate, ...certificates },
  };
}

export const machines = [1, 2, 3, 4, 5, 6].map(createMachine);

export type Plan = {
  /** `raft` lists only TLS certificates; `raft with identities` has them in BlockValidation. */
  readonly kind: 'BFT' | 'raft' | 'raft with identities';
  readonly consenters: readonly FabricConsenter[];
  readonly isInMaintenance?: boolean;
  /** Elements that differ from the usual ones, by their paths. Undefined ones are missing. */
  readonly elements?: Readonly<Record<string, unknown>>;
};

export const planOf = (kind: Plan['kind'], n: number): Plan => ({
  kind,
  consenters: machines.slice(0, n).map(({ entry }) => entry),
});

export const withElement = (plan: Plan, path: string, element: unknown): Plan => ({
  ...plan,
  elements: { ...plan.elements, [path]: element },
});

export const withConsenter = (
  plan: Plan,
  position: number,
  change: Partial<FabricConsenter>,
): Plan => ({
  ...plan,
  consenters: plan.consenters.map((entry, at) =>
    at === position ? { ...entry, ...change } : entry,
  ),
});

/** The MSP of the orderers, with another root or a revocation list. */
export function withOrdererMsp(
  plan: Plan,
  { root = organisation.authority, revoked = [] as readonly string[] },
): Plan {
  const msp = mspConfig({
    name: organisation.mspId,
    roots: [root.certificate],
    tlsRoots: [organisation.tlsAuthority.certificate],
    revocationLists: revoked.length === 0 ? [] : [root.revoke(...revoked)],
    nodeOus: usualNodeOus,
  });
  return withElement(plan, 'Orderer/OrdererOrg/values/MSP', value(msp));
}

export function groupOf({ kind, consenters, isInMaintenance, elements = {} }: Plan): ConfigGroup {
  const list = consenters.map((entry) => ({ entry, identity: ordererOrg.admin }));
  const state = isInMaintenance ? 1 : 0;
  let group = withType(withConsenters(bft, list), 'BFT', bftOptions, state);
  if (kind !== 'BFT') {
    const validation =
      kind === 'raft' ? metaPolicy('ANY', 'Writers') : blockValidationPolicy(consenters);
    group = changed(group, 'Orderer/values/Orderers', undefined);
    group = changed(group, 'Orderer/policies/BlockValidation', policy(validation));
    group = withType(group, 'etcdraft', raftMetadata(list), state);
  }
  return Object.entries(elements).reduce(
    (root, [path, element]) => changed(root, path, element),
    group,
  );
}
