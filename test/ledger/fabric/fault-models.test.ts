/** The fault model of a channel under Fabric's rules, and the counters in force. */

import { createHash, generateKeyPairSync } from 'node:crypto';
import t from 'tap';
import { encodeBlock, parseBlock } from '../../../ledger/block.ts';
import { channelConfig } from '../../../ledger/config/config.ts';
import { encodeFirstBlock } from '../../../ledger/config/first-block.ts';
import { type CounterEntry, formatCounter } from '../../../ledger/counters.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { blockValidationPolicy } from '../../../ledger/fabric/block-validation.ts';
import { countersOfBlock, fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import type { ConfigGroup } from '../../../ledger/fabric/config-tree.ts';
import { carryCounters, countersOf } from '../../../ledger/fabric/counters-in-force.ts';
import { metaPolicy, rolePolicy } from '../../../ledger/fabric/encode-policy.ts';
import { proposeUpdate, wrapConfig } from '../../../ledger/fabric/update.ts';
import {
  restartBlockError,
  unsignedRestartBlock,
} from '../../../ledger/fabric/updates/restart-block.ts';
import type { FaultModelName } from '../../../ledger/fault-model.ts';
import { withUintField } from '../../../ledger/protobuf.ts';
import { findWrappedHazard } from '../../../ledger/updates/proposed-update.ts';
import { restartRequest, validateUpdate } from '../../../ledger/updates/update.ts';
import { changed, channelName, consenter, ordererOrg, policy, read } from './test-channel.ts';
import { bft, propose, raft, raftMetadata, withConsenters, withType } from './test-consensus.ts';
import { computeUpdate, updateEnvelope } from './test-update.ts';

const members = [1, 2, 3, 4, 5, 6, 7].map((id) => consenter(ordererOrg, id));
const counters = members.map(({ entry }): CounterEntry => {
  const der = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' });
  return { key: Uint8Array.from(der.subarray(-32)), instance: new Uint8Array(24).fill(entry.id) };
});
const path = 'Orderer/policies/VerbatimFaultModel';

const withRule = (root: ConfigGroup, rule: string) =>
  changed(root, path, policy(metaPolicy('ANY', rule)));
const hybridRule = (list: readonly CounterEntry[]) => `hybrid,${list.map(formatCounter).join(',')}`;
const bftOf = (n: number) => withConsenters(bft, members.slice(0, n));

/** `quorumOf`: the model whose quorum BlockValidation requires. Without it, one signature suffices. */
function raftOf(n: number, quorumOf?: FaultModelName): ConfigGroup {
  const list = members.slice(0, n);
  const entries = list.map(({ entry }) => entry);
  const validation = quorumOf
    ? blockValidationPolicy(entries, quorumOf)
    : metaPolicy('ANY', 'Writers');
  const root = withType(raft, 'etcdraft', raftMetadata(list));
  return changed(root, 'Orderer/policies/BlockValidation', policy(validation));
}

const first = { channel: channelName, timestampMs: 0, nonce: new Uint8Array(24) };
const firstBlockOf = (root: ConfigGroup) => encodeFirstBlock(first, read(root).bytes, 1);
const modelOf = (root: ConfigGroup) => channelConfig(nodeCrypto, firstBlockOf(root)).faultModel;

t.test('fault model: only the policy states it', async (t) => {
  t.same(modelOf(raftOf(5)), { name: 'byzantine', n: 5, f: 1, b: 1, quorum: 4 });
  t.same(modelOf(withRule(raftOf(5), 'crash')), { name: 'crash', n: 5, f: 2, b: 0, quorum: 3 });
  t.match(modelOf(withRule(raftOf(1), 'crash')), { name: 'crash', quorum: 1 });
  const hybrid = withRule(raftOf(5, 'hybrid'), hybridRule(counters.slice(0, 5)));
  const config = channelConfig(nodeCrypto, firstBlockOf(hybrid));
  t.match(config, { faultModel: { b: 2, quorum: 3 }, settings: { faultModel: 'hybrid' } });
  t.same(countersOf(config), counters.slice(0, 5));
  t.equal(config.consenters[4]?.identity, members[4]?.entry.identity);
  // Under Verbatim's own rules, this field states the model crash.
  const metadata = withUintField(raftMetadata(members.slice(0, 5)), 1013, 3);
  t.equal(modelOf(withType(raftOf(5), 'etcdraft', metadata)).name, 'byzantine');
});

t.test("fault model: a channel of type BFT needs the quorum of Fabric's Gateway", async (t) => {
  for (const n of [1, 2, 3, 4, 6])
    t.match(propose(bftOf(n), withRule(bftOf(n), 'crash')), { kind: 'update' }, `${n}`);
  t.match(propose(bftOf(5), withRule(bftOf(5), 'crash')), {
    status: 400,
    why: /quorum of 3 of 5 .*Gateway require 4 .* type etcdraft/,
  });
  t.match(propose(withRule(bftOf(6), 'crash'), withRule(bftOf(7), 'crash')), {
    why: /quorum of 4 of 7 consenters/,
  });
});

t.test('fault model: BlockValidation changes with the quorum', async (t) => {
  const [byzantine, crash] = [raftOf(5, 'byzantine'), withRule(raftOf(5, 'crash'), 'crash')];
  t.match(propose(byzantine, crash), { next: { faultModel: { quorum: 3 } } });
  t.match(propose(byzantine, withRule(byzantine, 'crash')), {
    why: /BlockValidation requires 4.*one update/,
  });
  t.match(propose(crash, withRule(crash, 'byzantine')), {
    why: /BlockValidation must require .*: 4 of 5 .* byzantine/,
  });
  t.match(propose(crash, withRule(byzantine, 'byzantine')), {
    next: { faultModel: { quorum: 4 } },
  });
});

t.test('fault model: an update that drops it is refused', async (t) => {
  t.match(propose(withRule(raftOf(3), 'crash'), raftOf(3)), {
    status: 400,
    why: /removes .*VerbatimFaultModel.* crash: keep it/,
  });
  t.match(propose(withRule(raftOf(4), 'byzantine'), raftOf(4)), { kind: 'update' });
});

t.test('fault model: an invalid policy is refused, and stays readable in a chain', async (t) => {
  const [one, two] = counters as [CounterEntry, CounterEntry];
  const malformed = /type ImplicitMeta/;
  for (const [root, why] of [
    [withRule(raftOf(3), 'crsh'), malformed],
    [withRule(raftOf(3), `crash,${formatCounter(one)}`), malformed],
    [withRule(raftOf(3), `${hybridRule([one, two])},00:11`), malformed],
    [changed(raftOf(3), path, policy(rolePolicy('OrdererMSP', 'admin'))), malformed],
    [withRule(raftOf(3), 'hybrid'), /lists 0 counters.* 3 consenters/],
    [withRule(raftOf(3), hybridRule(counters)), /lists 7 counters/],
    [withRule(raftOf(3), hybridRule([one, two, one])), /consenter 3 .*same key/],
  ] as const) {
    t.match(propose(raftOf(3), root), { status: 400, why });
    t.match(read(root).faultModelError, why);
    t.equal(modelOf(root).name, 'byzantine');
  }
});

/** A chain of config blocks of three consenters in the fault model `hybrid`. */
function hybridChain() {
  let block = firstBlockOf(withRule(bftOf(3), hybridRule(counters.slice(0, 3))));
  let timeMs = 1_700_000_000_000;
  const end = () => ({ newestBlock: parseBlock(block)!, configBlock: block });
  const config = () => fabricConfigOfBlock(nodeCrypto, block);
  return {
    config,
    inForce: () => countersOf(channelConfig(nodeCrypto, block)),
    /** Appends the envelope if it is valid. */
    order(envelope: Uint8Array) {
      timeMs += 60_000;
      const verdict = validateUpdate(nodeCrypto, block, envelope, timeMs);
      if (verdict.kind === 'update')
        block = encodeBlock(unsignedRestartBlock(nodeCrypto, end(), envelope, timeMs));
      return verdict;
    },
    /** The same for a restart by the operators. Returns the error. */
    restart(envelope: Uint8Array) {
      const next = unsignedRestartBlock(nodeCrypto, end(), envelope, timeMs);
      const error = restartBlockError(nodeCrypto, end(), next, timeMs);
      if (error === undefined) block = encodeBlock(next);
      return error;
    },
    request(id: number, nonce: Uint8Array, present?: readonly CounterEntry[]) {
      const restart = { id, nonce, signer: members[id - 1]!.identity.signer, counters: present };
      return restartRequest(nodeCrypto, block, restart, first);
    },
    /** An update of the administrators as orderer 1 wraps it, unless `listed` replaces its counters. */
    wrap(change: (root: ConfigGroup) => ConfigGroup, listed?: readonly CounterEntry[]) {
      const current = config();
      const sets = computeUpdate(current.channelGroup, change(current.channelGroup));
      const lastUpdate = updateEnvelope(sets, [ordererOrg.admin]);
      const update = proposeUpdate(nodeCrypto, current, lastUpdate);
      if (update.kind === 'rejected') throw new Error(update.why);
      const carried = carryCounters(current, countersOfBlock(current, block), update.next);
      const { serialized: creator, signer } = members[0]!.identity;
      const content = { config: update.config, lastUpdate, counters: listed ?? carried };
      return wrapConfig({ ...first, ...content, creator, signer });
    },
  };
}

const [one, two, three, four] = counters as [
  CounterEntry,
  CounterEntry,
  CounterEntry,
  CounterEntry,
];
const renewed = ({ key }: CounterEntry, text: string): CounterEntry => ({
  key,
  instance: Uint8Array.from(createHash('sha256').update(text).digest().subarray(0, 24)),
});
const withMembers = (ids: readonly number[]) => (root: ConfigGroup) =>
  withRule(
    withConsenters(
      root,
      ids.map((id) => members[id - 1]!),
    ),
    hybridRule(ids.map((id) => counters[id - 1]!)),
  );

t.test('counters: the instance of a restart stays in force under later configs', async (t) => {
  const chain = hybridChain();
  const [newTwo, newThree] = [renewed(two, 'a'), renewed(three, 'b')];
  chain.order(chain.request(2, newTwo.instance));
  chain.order(chain.request(3, newThree.instance));
  t.same(chain.inForce(), [one, newTwo, newThree]);
  t.same(countersOf(chain.config()), [one, two, three], 'the config is unchanged');
  chain.order(chain.wrap(withMembers([2, 3, 4])));
  t.same(chain.inForce(), [newTwo, newThree, four]);
  const listed = renewed(two, 'c');
  chain.order(chain.wrap((root) => withRule(root, hybridRule([listed, three, four]))));
  t.same(chain.inForce(), [listed, newThree, four], 'administrators replace an entry');
  chain.order(chain.wrap((root) => withRule(root, 'crash')));
  t.same(chain.inForce(), []);
});

t.test('counters: an orderer cannot change them in the envelope', async (t) => {
  const chain = hybridChain();
  const newTwo = renewed(two, 'a');
  chain.order(chain.request(2, newTwo.instance));
  const why = /counters in force/;
  const add = withMembers([1, 2, 3, 4]);
  t.match(chain.order(chain.wrap(add, [])), { why }, 'it omits them');
  t.match(chain.order(chain.wrap(add, [one, two, three, four])), { why }, 'an earlier instance');
  t.match(chain.order(chain.wrap(add, [one, newTwo])), { why: /for each consenter/ });
  const { instance } = renewed(one, 'b');
  const ownKey = [{ key: four.key, instance }, newTwo, three];
  t.match(chain.order(chain.request(1, instance, ownKey)), { why }, 'another key of its own');
  const ofOther = [{ ...one, instance }, newTwo, renewed(three, 'c')];
  t.match(chain.order(chain.request(1, instance, ofOther)), { why }, 'the instance of another');
  t.same(chain.inForce(), [one, newTwo, three]);
});

t.test('counters: a restart by the operators lists the present ones', async (t) => {
  const chain = hybridChain();
  const present = [renewed(one, 'a'), renewed(two, 'b'), four];
  const request = (list: readonly CounterEntry[]) => chain.request(1, first.nonce, list);
  t.match(chain.restart(request([one, two, two])), /has the same key/);
  t.equal(chain.restart(request(present)), undefined);
  t.same(chain.inForce(), present);
});

t.test('counters: a quorum must keep its entries in an update', async (t) => {
  const chain = hybridChain();
  const hazardOf = (list: readonly CounterEntry[]) => {
    const envelope = chain.wrap((root) => withRule(root, hybridRule(list)));
    return findWrappedHazard(nodeCrypto, chain.config().bytes, envelope);
  };
  t.equal(hazardOf([one, two, four]), undefined);
  t.match(hazardOf([one, three, two]), /2 of 3 .*key or counter/);
});
