import t from 'tap';
import { findStandbyCause } from '../../../fabric/channels/takeover.ts';
import { channelConfig, isOwnBlock } from '../../../ledger/config/config.ts';
import { encodeFirstBlock } from '../../../ledger/config/first-block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import {
  changed,
  channelName,
  policy,
  read,
  testChannelGroup,
} from '../../ledger/fabric/test-channel.ts';
import { raftChain } from '../../support/raft-chain.ts';

/** Why an orderer stands by under the config in this block, with a ledger of this height. */
function causeAt(number: number, height: number): Promise<string | undefined> {
  const configBlock = raftChain[number] as Uint8Array;
  return findStandbyCause(
    { configBlock, config: channelConfig(nodeCrypto, configBlock) },
    { height, block: async (each) => ({ kind: 'block', bytes: raftChain[each] as Uint8Array }) },
  );
}

t.test(
  "takeover: an orderer continues from the last config block of Fabric's orderers",
  async (t) => {
    t.notOk(raftChain.some(isOwnBlock));
    t.equal(await causeAt(0, 1), undefined, 'block 0 begins a channel');
    t.match(await causeAt(6, 7), /block 6.*not in maintenance/);
    t.equal(await causeAt(8, 9), undefined);
    t.match(await causeAt(7, 9), /block 8 after/);
  },
);

t.test(
  "takeover: an invalid fault model that Fabric's orderers accepted is no fallback",
  async (t) => {
    const typo = policy(metaPolicy('ANY', 'crsh'));
    const { bytes } = read(
      changed(testChannelGroup(), 'Orderer/policies/VerbatimFaultModel', typo),
    );
    const first = { channel: channelName, timestampMs: 0, nonce: new Uint8Array(24) };
    const configBlock = encodeFirstBlock(first, bytes, 1);
    const config = { ...channelConfig(nodeCrypto, configBlock), block: 3 };
    const store = {
      height: 4,
      block: async () => ({ kind: 'block', bytes: configBlock }) as const,
    };
    t.match(
      await findStandbyCause({ configBlock, config }, store),
      /VerbatimFaultModel is invalid/,
    );
  },
);
