/**
 * Finds hazards in a config: content that Fabric's rules allow, but that would stop the channel at its
 * orderers or its peers. A hazard that the current config already has does not count, so that
 * administrators can remove hazards one update at a time.
 */

import { consentersMax } from '../../config/membership.ts';
import { fabricSettings } from '../../config/settings.ts';
import type { Crypto } from '../../crypto-interface.ts';
import { serializedIdentity } from '../../envelope.ts';
import { publicKeyId } from '../../public-key.ts';
import { policyFor } from '../authorise.ts';
import { addressOf, compareConsenters, losesQuorum } from '../availability.ts';
import { accessPolicy, type FabricConfig } from '../config.ts';
import type { Identity } from '../msp/msp.ts';
import { Signers } from '../policies.ts';
import { hasConsenterIdentities } from '../raft.ts';
import type { FabricConsenter } from '../values.ts';

/** A name that is equal in all configs with this hazard, and its description. */
type Hazard = readonly [name: string, description: string];

/** Room for one certificate and its signature in a config update, and for headers. */
const signerBytes = 1_500;

/**
 * Why `next` must not follow `current`; undefined if no reason is known. `creator`: the
 * msp.SerializedIdentity of the orderer that has signed the config.
 */
export function findFabricHazard(
  crypto: Crypto,
  current: FabricConfig,
  next: FabricConfig,
  creator: Uint8Array,
): string | undefined {
  const known = new Map(findHazards(crypto, current, creator));
  const [, description] =
    findHazards(crypto, next, creator).find(([name]) => !known.has(name)) ?? [];
  return description ?? findSizeHazard(current, next) ?? findQuorumHazard(current, next);
}

function findHazards(crypto: Crypto, config: FabricConfig, creator: Uint8Array): Hazard[] {
  return [
    ...consenterHazards(crypto, config),
    ...identityHazards(config),
    ...policyHazards(config, creator),
    ...maintenanceHazards(config),
  ];
}

const nameOf = ({ host, port }: FabricConsenter): string => `consenter ${host}:${port}`;

/** The consenters that could not vote because of their number, keys or addresses. */
export function consenterHazards(
  crypto: Crypto,
  config: Pick<FabricConfig, 'consensus' | 'consenters'>,
): Hazard[] {
  const { consenters } = config;
  const certificate = hasConsenterIdentities(config) ? 'identity' : 'client TLS certificate';
  const [addresses, keyIds] = [new Set<string>(), new Set<string | undefined>()];
  const hazards: Hazard[] = [];
  if (consenters.length > consentersMax)
    hazards.push(['count', `a channel has at most ${consentersMax} consenters`]);
  for (const consenter of consenters) {
    const { host, port, identity } = consenter;
    const keyId = publicKeyId(identity);
    if (crypto.publicKey(identity) === undefined) {
      const rule = 'must have a P-256 or Ed25519 key, because the orderer votes with it';
      hazards.push([`key ${identity}`, `the ${certificate} of ${nameOf(consenter)} ${rule}`]);
    } else if (keyIds.has(keyId))
      hazards.push([`twice ${keyId}`, `${nameOf(consenter)} has the key of another one`]);
    keyIds.add(keyId);
    // A single consenter makes no connections.
    if (consenters.length === 1) break;
    const address = addressOf(consenter);
    if (!/^[\w.:%[\]-]{1,253}$/.test(host) || port < 1 || port > 65_535)
      hazards.push([
        `invalid ${address}`,
        `${nameOf(consenter)} needs a host name or IP address, and a port from 1 to 65535`,
      ]);
    if (addresses.has(address))
      hazards.push([`twice ${address}`, `two consenters have the address ${address}`]);
    addresses.add(address);
  }
  return hazards;
}

const identityOf = ({ msps }: FabricConfig, { mspId, identity }: FabricConsenter) =>
  msps.identity(serializedIdentity(mspId, identity));

/** A block has the signatures of any quorum, and peers do not count those of invalid identities. */
function identityHazards(config: FabricConfig): Hazard[] {
  if (!hasConsenterIdentities(config)) return [];
  return config.consenters.flatMap((consenter): Hazard[] => {
    const identity = identityOf(config, consenter);
    const reason = identity ? identity.validate() : `it is not a member of ${consenter.mspId}`;
    if (reason === undefined) return [];
    const fault = `peers would reject the blocks that ${nameOf(consenter)} signs`;
    const remedy = 'remove or replace this consenter first';
    return [
      [
        `identity ${consenter.identity}`,
        `${fault}, because its identity would be invalid (${reason}): ${remedy}`,
      ],
    ];
  });
}

/** Orderers must be able to sign the next config, and blocks that peers accept. */
function policyHazards(config: FabricConfig, creator: Uint8Array): Hazard[] {
  const hasIdentities = hasConsenterIdentities(config);
  // A Raft config lists no identities of orderers, so only that of its signer can be checked.
  const orderers = hasIdentities
    ? config.consenters.map((consenter) => identityOf(config, consenter))
    : [config.msps.identity(creator)];
  const valid = orderers.filter(
    (identity): identity is Identity => identity !== undefined && identity.validate() === undefined,
  );
  const accepts = (name: string, identities: readonly Identity[]): boolean => {
    const policy = config.policies.find(name);
    return policy !== undefined && new Signers(identities).check(policy) === undefined;
  };
  const subject = hasIdentities
    ? 'the consenters'
    : 'the identity of the orderer that received the update';
  const hazards: Hazard[] = [];
  const writers = accessPolicy(config, 'Writers');
  if (!valid.some((identity) => accepts(writers, [identity])))
    hazards.push([
      'writers',
      `the policy ${writers} would not accept ${subject}, so no further config could be signed`,
    ]);
  const validation = '/Channel/Orderer/BlockValidation';
  if (!accepts(validation, valid.slice(0, config.faultModel.quorum)))
    hazards.push([
      'blocks',
      `the policy ${validation} would not accept ${subject}, so peers would reject all blocks`,
    ]);
  return hazards;
}

function maintenanceHazards({ consensus, elements, policies }: FabricConfig): Hazard[] {
  if (consensus.state === 'normal') return [];
  const element = [...elements.values()].find(
    ({ kind, path, name }) =>
      kind === 'value' && name === 'ConsensusType' && path.at(-1) === 'Orderer',
  );
  if (element === undefined || policyFor(policies, element)?.isSatisfiable()) return [];
  const policy = `the mod_policy of ConsensusType, ${element.item.modPolicy},`;
  return [
    [
      'maintenance',
      `${policy} is missing or cannot be satisfied, so the channel could not leave maintenance mode`,
    ],
  ];
}

/** The envelope of a config contains the whole config, and the update with its signatures. */
function findSizeHazard(current: FabricConfig, next: FabricConfig): string | undefined {
  const neededBytes = ({ bytes, values }: FabricConfig): number =>
    bytes.length + signerBytes * (values.orderer.organizations.size + 2);
  const limitOf = ({ batchSize, consensus }: FabricConfig): number =>
    Math.min(
      batchSize.absoluteMaxBytes,
      fabricSettings(batchSize, consensus.metadata).envelopeBytesMax,
    );
  const spareBytes = (config: FabricConfig): number => limitOf(config) - neededBytes(config);
  if (spareBytes(next) >= Math.min(0, spareBytes(current))) return undefined;
  const sizes = `allows ${limitOf(next)} bytes, and the next config update needs up to ${neededBytes(next)}`;
  return `BatchSize.AbsoluteMaxBytes is too small: the channel ${sizes}`;
}

/** Assumes that all orderers run, and that those at new addresses will. */
function findQuorumHazard(current: FabricConfig, next: FabricConfig): string | undefined {
  const changes = compareConsenters(current, next);
  if (!losesQuorum(changes, next.faultModel, ({ kind }) => kind !== 'blocked')) return undefined;
  const blocked = changes.filter(({ kind }) => kind === 'blocked').length;
  const what = next.faultModel.name === 'hybrid' ? 'key or counter' : 'key';
  const counts = `${blocked} of ${changes.length} consenters would have another ${what} than the orderer at their address`;
  return `${counts}, and ${next.faultModel.quorum} must vote: change fewer at a time`;
}
