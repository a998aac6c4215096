/** The rules of the read index, at one orderer of four. `simulation/read-index.test.ts` has whole orderers. */
import t from 'tap';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { ReadIndex, type ReadIndexChannel } from '../../orderer/deliver/read-index.ts';
import { ByteReader, ByteWriter } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { newestProtocol } from '../../orderer/encoding/protocol-versions.ts';

/** Sequence k has block k. The orderer has decided and stored those up to 5. */
function startOrderer(lastJournalled: number) {
  const sent: Uint8Array[] = [];
  const store = { height: 6 };
  const channel = {
    consensus: { faultModel: faultModelOf('byzantine', 4), self: 0, decided: 5, lastJournalled },
    config: { block: 0 },
    state: { sequence: 5, chain: { lastConfigBlock: 0 } },
    heightAt: (sequence: number) => sequence + 1,
    transport: {
      isConnected: () => true,
      peerInfo: () => ({ protocol: newestProtocol }),
      send: (_peer: number, _kind: number, bytes: Uint8Array) => sent.push(bytes) > 0,
      flush() {},
    },
  };
  const index = new ReadIndex(channel as unknown as ReadIndexChannel, {
    store,
    clock: () => 0,
    askForStatus() {},
  });
  /** Two peers answer that they have signed nothing above sequence 5. */
  function watch(): () => boolean {
    const hasNewestBlocks = index.watch();
    hasNewestBlocks();
    const answer = new ByteWriter(16)
      .u64(new ByteReader(sent.at(-1)!).u64())
      .u64(5)
      .finish();
    for (const peer of [1, 2]) index.onFrame(peer, frameKinds.readIndexResponse, answer);
    return hasNewestBlocks;
  }
  return { index, channel, store, sent, watch };
}

t.test(
  'read index: after a restart, it covers all that the last process may have signed',
  async (t) => {
    const { index, channel, store, sent, watch } = startOrderer(6);
    index.onFrame(1, frameKinds.readIndexRequest, new ByteWriter(8).u64(1).finish());
    t.equal(new ByteReader(sent[0]!.subarray(8)).u64(), 6, 'in its answers');
    // Block 6 may have the signatures of this orderer, of the silent one, and of a peer that denies it.
    const hasNewestBlocks = watch();
    t.equal(hasNewestBlocks(), false);
    [channel.state.sequence, store.height] = [6, 7];
    t.equal(hasNewestBlocks(), true);
  },
);

t.test('read index: the answers of an epoch that has ended prove nothing', async (t) => {
  const { channel, watch } = startOrderer(5);
  const hasNewestBlocks = watch();
  t.equal(hasNewestBlocks(), true);
  // Other consenters may have certified block 6 under that config.
  channel.state.chain.lastConfigBlock = 5;
  t.equal(hasNewestBlocks(), false);
});
