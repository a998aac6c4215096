import t from 'tap';
import { encodeBlocksResponse, type PeerSource } from '../../orderer/catch-up/peer-source.ts';
import { encodeStateResponse, StateTransfer } from '../../orderer/catch-up/state-transfer.ts';
import { ByteReader } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';

const digest = '00'.repeat(32);
const state = new Uint8Array(1);
const certificateAt = (sequence: number, height: number) => ({
  sequence,
  height,
  tip: digest,
  state: digest,
  signatures: [],
});
const certificate = certificateAt(8, 5);

/** A transfer into a ledger of two blocks, and the requests that it sends. */
function startTransfer() {
  const requests: { to: number; kind: number; from: number }[] = [];
  const completed: number[] = [];
  const store = { height: 2, waitingBytes: 0 };
  const transfer = new StateTransfer({
    store,
    blockBytesMax: () => 1000,
    send: (to: number, kind, bytes) => {
      requests.push({ to, kind, from: new ByteReader(bytes).u64() });
      return true;
    },
    verify: async (_from, run) => ({
      previousHash: state,
      blocks: run.map((bytes) => ({
        number: 0,
        headerHash: state,
        parts: [bytes],
        envelopeIds: state,
      })),
      configBlocks: [],
      error: undefined,
    }),
    append: ({ blocks }) => {
      store.height += blocks.length;
      return undefined;
    },
    onInvalidBlocks: (_source: PeerSource) => {},
    stateDigest: ([first]) => (first === 0 ? digest : 'another'),
    onComplete: ({ sequence }) => completed.push(sequence),
  });
  const respond = async (peer: number, from: number, to: number): Promise<void> => {
    transfer.onBlocksResponse(
      peer,
      encodeBlocksResponse(from, Array(to - from).fill(new Uint8Array(9))),
    );
    await new Promise(setImmediate);
    transfer.tick();
  };
  return { transfer, requests, completed, store, respond };
}

t.test('state transfer: only blocks are requested when the state is known', async (t) => {
  const { transfer, requests, completed, respond } = startTransfer();
  transfer.start(certificate, [1, 2], state);
  t.strictSame(requests, [{ to: 1, kind: frameKinds.blocksRequest, from: 2 }]);
  await respond(1, 2, 5);
  t.strictSame(completed, [8]);
  t.equal(transfer.isActive, false);
});

t.test(
  'state transfer: the next peer is asked when one does not return the state (X12)',
  async (t) => {
    const { transfer, requests } = startTransfer();
    transfer.start(certificate, [1, 2]);
    for (let tick = 0; tick < 10; tick++) transfer.tick();
    const states = requests.filter(({ kind }) => kind === frameKinds.stateRequest);
    t.strictSame(
      states.map(({ to }) => to),
      [1, 2],
    );
    t.equal(transfer.onBlocksResponse(2, new Uint8Array(3)), false, 'a malformed response');
    t.equal(transfer.isActive, true);
  },
);

t.test(
  'state transfer: a state that does not match the certificate is rejected (M17)',
  async (t) => {
    const { transfer, completed, respond } = startTransfer();
    transfer.start(certificate, [1, 2]);
    await respond(1, 2, 5);
    t.notOk(transfer.onStateResponse(encodeStateResponse(8, Uint8Array.of(1))));
    t.strictSame(completed, []);
    t.ok(transfer.onStateResponse(encodeStateResponse(8, state)));
    t.strictSame(completed, [8]);
  },
);

t.test(
  'state transfer: a newer checkpoint moves the target, and no block is fetched twice (R36 R37)',
  async (t) => {
    const { transfer, requests, completed, respond, store } = startTransfer();
    transfer.start(certificate, [1]);
    transfer.start(certificateAt(16, 9), [1]);
    transfer.onStateResponse(encodeStateResponse(8, state));
    await respond(1, 2, 5);
    t.equal(store.height, 5);
    await respond(1, 5, 9);
    t.strictSame(completed, [], 'the older state is obsolete');
    transfer.onStateResponse(encodeStateResponse(16, state));
    t.strictSame(completed, [16]);
    const blocks = requests.filter(({ kind }) => kind === frameKinds.blocksRequest);
    t.strictSame(
      blocks.map(({ from }) => from),
      [2, 5],
    );
    for (let tick = 0; tick < 1000; tick++) transfer.tick();
    t.equal(blocks.length, 2, 'no request after completion');
  },
);

t.test('state transfer: blocks that are being verified at close are not appended', async (t) => {
  const { transfer, store, completed } = startTransfer();
  transfer.start(certificate, [1], state);
  transfer.onBlocksResponse(1, encodeBlocksResponse(2, [state, state, state]));
  transfer.close();
  await new Promise(setImmediate);
  t.equal(store.height, 2);
  t.strictSame(completed, []);
});
