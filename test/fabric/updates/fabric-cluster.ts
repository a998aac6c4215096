/**
 * Orderers in memory with a channel under Fabric's rules. An orderer takes part only if the config
 * has its key and its address. Updates take the way that Broadcast and `osnadmin` use.
 */
import { randomBytes } from 'node:crypto';
import { createEnvelope } from '../../../client/sign/create-envelope.ts';
import type { Channel } from '../../../fabric/channels/channel.ts';
import { submitConfigUpdate } from '../../../fabric/channels/config-update.ts';
import type { SubmissionResult } from '../../../fabric/channels/envelope-filters.ts';
import { copyForPeers } from '../../../fabric/channels/peer-signature.ts';
import { encodeBlock, parseBlock } from '../../../ledger/block.ts';
import { certificateMetadata, metadataValue } from '../../../ledger/certificate.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodeList, encodePayload, headerTypes } from '../../../ledger/envelope.ts';
import { verifyBlockSignatures } from '../../../ledger/fabric/block-signatures.ts';
import { type FabricConfig, fabricConfigInUse } from '../../../ledger/fabric/config.ts';
import { encodeConfig, parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { proposeUpdate, wrapConfig } from '../../../ledger/fabric/update.ts';
import { bytesField, empty, messageField } from '../../../ledger/protobuf.ts';
import { channelName, ordererOrg, org1, org2 } from '../../ledger/fabric/test-channel.ts';
import { computeUpdate, updateEnvelope } from '../../ledger/fabric/test-update.ts';
import { Auditor } from '../../support/auditor.ts';
import type { TestIdentity } from '../../support/fabric/organisation.ts';
import { TestCluster, type TestOrderer } from '../../support/test-cluster.ts';
import { until } from '../../support/until.ts';
import { groupOf, type Machine, machines, type Plan } from './fabric-plans.ts';

const admins = [ordererOrg.admin, org1.admin, org2.admin];
const certified = { wait: 'certified', timeoutMs: 20_000 } as const;
const machineOf = (self: number) => machines[self] as Machine;

export function genesisOf(plan: Plan): Uint8Array {
  const config = encodeConfig({ sequence: 0, channelGroup: groupOf(plan) });
  const headers = {
    channel: channelName,
    timestampMs: 0,
    creator: empty,
    nonce: new Uint8Array(24),
  };
  const payload = encodePayload({
    ...headers,
    type: headerTypes.config,
    data: messageField(1, config),
  });
  const data = bytesField(1, payload);
  const header = { number: 0, previousHash: empty, dataHash: nodeCrypto.sha256(data) };
  return encodeBlock({
    header,
    data: [data],
    metadata: certificateMetadata(metadataValue(0, empty), [], 0),
  });
}

/** The update from a config to a plan, with the signatures of all administrators. */
function updateTo({ bytes }: FabricConfig, plan: Plan, sender?: TestIdentity): Uint8Array {
  return updateEnvelope(
    computeUpdate(parseConfig(bytes).channelGroup, groupOf(plan)),
    admins,
    sender,
  );
}

/** The envelope with which an orderer proposes a plan. Throws if Fabric's rules refuse it. */
export function wrapPlan(
  current: FabricConfig,
  plan: Plan,
  { identity } = machineOf(0),
): Uint8Array {
  const lastUpdate = updateTo(current, plan);
  const update = proposeUpdate(nodeCrypto, current, lastUpdate);
  if (update.kind === 'rejected') throw new Error(update.why);
  const headers = { channel: channelName, timestampMs: 0, nonce: randomBytes(24) };
  return wrapConfig({
    ...headers,
    config: update.config,
    lastUpdate,
    creator: identity.serialized,
    signer: identity.signer,
  });
}

export class FabricCluster {
  readonly cluster: TestCluster;

  constructor(plan: Plan, log?: (entry: object) => void) {
    const hasAddress = (self: number, { host, port }: { host: string; port: number }) =>
      host === machineOf(self).entry.host && port === machineOf(self).entry.port;
    this.cluster = new TestCluster(machines.length, {
      ...(log && { log, isDebug: true }),
      fabric: {
        genesisBlock: genesisOf(plan),
        signer(self, consenter) {
          const { identity, tls } = machineOf(self);
          const own = [identity, tls].find(({ certificate }) => certificate === consenter.identity);
          return hasAddress(self, consenter) ? own?.signer : undefined;
        },
        writer: (self) => ({
          creator: machineOf(self).identity.serialized,
          signer: machineOf(self).identity.signer,
        }),
      },
    });
  }

  /** The numbers of the orderers that run. */
  get running(): number[] {
    return [...machines.keys()].filter((self) => this.cluster.orderers[self] !== undefined);
  }

  /** The numbers of the running orderers that vote. */
  get voters(): number[] {
    return this.running.filter((self) => this.orderer(self).epochs.self >= 0);
  }

  orderer(self: number): TestOrderer {
    return this.cluster.orderers[self] as TestOrderer;
  }

  configAt(self: number): FabricConfig {
    return fabricConfigInUse(
      nodeCrypto,
      channelName,
      this.orderer(self).channel.config.fabricConfig ?? empty,
    );
  }

  /** Submits an update to one orderer. If that accepts it, waits until it is in force everywhere. */
  async update(self: number, plan: Plan): Promise<SubmissionResult> {
    const config = this.configAt(self);
    const runs = (address: { host: string; port: number }): number | undefined =>
      this.running.find(
        (other) => machineOf(other).entry.host === address.host && address.port === 7050,
      );
    const active = config.consenters.map((consenter) =>
      this.voters.includes(runs(consenter) ?? -1),
    );
    const channel = {
      name: channelName,
      config,
      consenters: { active, position: this.orderer(self).epochs.self, hasLostLeader: false },
      onHeight: () => () => {},
      order: async (envelope: Uint8Array) => {
        const why = await this.order(self, envelope);
        if (why !== undefined) return { kind: 'invalid', why };
        await this.untilSequence(self, config.sequence + 1);
        channel.config = this.configAt(self);
        return { kind: 'accepted' };
      },
    };
    const { identity } = machineOf(self);
    const isListening = async (address: { host: string; port: number }) =>
      runs(address) !== undefined;
    const options = {
      nowMs: Date.now(),
      hasExpirationChecks: true,
      isListening,
    };
    return submitConfigUpdate(
      channel as unknown as Channel,
      updateTo(config, plan, identity),
      identity,
      options,
    );
  }

  /** Waits for the orderers that vote before or after this config. The others follow at their own pace. */
  async untilSequence(receiver: number, sequence: number): Promise<void> {
    const isInForce = (self: number) => this.orderer(self).channel.config.sequence >= sequence;
    await until(() => this.voters.every(isInForce) && isInForce(receiver));
    const hosts = this.configAt(receiver).consenters.map(({ host }) => host);
    await until(() =>
      this.running.filter((self) => hosts.includes(machineOf(self).entry.host)).every(isInForce),
    );
  }

  /** Undefined when the envelope is certified, else the code with which it was rejected. */
  async order(self: number, envelope: Uint8Array): Promise<string | undefined> {
    const result = await this.orderer(self).channel.admission.submit(
      encodeList([envelope]),
      certified,
    );
    const item = result?.item(0);
    if (item?.kind === 'rejected') return item.code;
    if (result?.isComplete !== true) throw new Error('an admitted envelope is not ordered');
    // The block is appended right after the answer.
    await new Promise(setImmediate);
    return undefined;
  }

  transact(self: number, writer = org1.client): Promise<string | undefined> {
    const { mspId: msp, certificate, signer } = writer;
    return this.order(
      self,
      createEnvelope({ channel: channelName, msp, certificate, signer, data: randomBytes(8) }),
    );
  }

  /** Verifies the chain of an orderer offline, and its blocks from `first` on as a peer does. Throws the first fault. */
  async verify(self: number, first = 1): Promise<void> {
    const auditor = new Auditor(nodeCrypto, this.cluster.genesisBlock);
    const { store } = this.orderer(self);
    for (let number = 1; number < store.height; number++) {
      const found = await store.block(number);
      if (found.kind !== 'block') throw new Error(`block ${number} is ${found.kind}`);
      const config = fabricConfigInUse(
        nodeCrypto,
        channelName,
        auditor.config.fabricConfig ?? empty,
      );
      const delivered = parseBlock((await copyForPeers(found.bytes, machineOf(self).identity))!);
      const fault =
        auditor.check(found.bytes) ??
        (number < first ? undefined : verifyBlockSignatures(config, delivered!));
      if (fault !== undefined) throw new Error(`block ${number}: ${fault}`);
    }
  }
}
