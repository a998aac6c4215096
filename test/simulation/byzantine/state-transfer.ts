/** Attacks on lagging peers: wrong checkpoints, and corrupt or slow blocks. */
import { encodeBlock, parseBlock } from '../../../ledger/block.ts';
import {
  decodeBlocksResponse,
  encodeBlocksResponse,
} from '../../../orderer/catch-up/peer-source.ts';
import type { Checkpoint } from '../../../orderer/consensus/shared/message.ts';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import type { AttackHooks, WireMessage } from './interceptor.ts';
import { type AttackSetup, decodeShared, encodeCheckpoint, encodeShared } from './messages.ts';

/** Sends checkpoints with a wrong state, a wrong sequence, or invalid signatures. */
export function forgeCheckpoints(setup: AttackSetup): AttackHooks {
  const { random, settings, context } = setup;
  const interval = settings.checkpointInterval;
  const forge = (original: Checkpoint): WireMessage => {
    const { sequence, height, tip, state } = original;
    switch (random.below(4)) {
      case 0:
        return encodeCheckpoint(setup, { ...original, state: tip });
      case 1:
        return encodeCheckpoint(setup, { ...original, sequence: sequence + interval });
      case 2:
        return encodeCheckpoint(setup, {
          ...original,
          sequence: sequence + 1e6 * interval,
          height: height + 1e6,
        });
      default: {
        const checkpoint = { sequence: sequence + interval, height: height + 1, tip, state };
        const signatures = Array.from({ length: context.n }, (_, replica) => ({
          replica,
          proof: original.proof,
        }));
        return encodeShared(setup, {
          kind: 'stable-checkpoint',
          certificate: { ...checkpoint, signatures },
        });
      }
    }
  };
  return {
    transformSent(_to, message) {
      const original = decodeShared(setup, message, 'checkpoint');
      return original ? [forge(original)] : [message];
    },
  };
}

function encodeBlocks(from: number, blocks: readonly Uint8Array[]): WireMessage {
  return {
    lane: 'frame',
    kind: frameKinds.blocksResponse,
    bytes: encodeBlocksResponse(from, blocks),
  };
}

/** Ways to corrupt a block. */
const corruptions: readonly ((block: Uint8Array) => Uint8Array)[] = [
  // Wrong content under a valid header.
  (bytes) => changeBlock(bytes, ({ data }) => ({ data: [...data, new Uint8Array(1)] })),
  // Valid content without its certificate.
  (bytes) =>
    changeBlock(bytes, ({ metadata }) => ({ metadata: metadata.map(() => new Uint8Array(0)) })),
  (bytes) =>
    changeBlock(bytes, ({ header }) => ({ header: { ...header, number: header.number + 1 } })),
  (bytes) => bytes.subarray(0, bytes.length / 2),
  () => new Uint8Array(0),
];

type Block = NonNullable<ReturnType<typeof parseBlock>>;

function changeBlock(bytes: Uint8Array, change: (block: Block) => Partial<Block>): Uint8Array {
  const block = parseBlock(bytes);
  return block === undefined ? bytes : encodeBlock({ ...block, ...change(block) });
}

/** Answers requests for blocks with valid blocks and one corrupt block among them. */
export function serveCorruptBlocks({ random }: AttackSetup): AttackHooks {
  return {
    transformSent(_to, message) {
      const isBlocksResponse =
        message.lane === 'frame' && message.kind === frameKinds.blocksResponse;
      const response = isBlocksResponse ? decodeBlocksResponse(message.bytes) : undefined;
      if (response === undefined || response.blocks.length === 0) return [message];
      const index = random.below(response.blocks.length);
      const corrupt = random.pick(corruptions);
      const blocks = response.blocks.map((block, i) => (i === index ? corrupt(block) : block));
      return [encodeBlocks(response.from, blocks)];
    },
  };
}

/** Answers requests for blocks with one block, after one second. */
export function serveBlocksSlowly(setup: AttackSetup): AttackHooks {
  return {
    transformSent(to, message) {
      const isBlocksResponse =
        message.lane === 'frame' && message.kind === frameKinds.blocksResponse;
      const response = isBlocksResponse ? decodeBlocksResponse(message.bytes) : undefined;
      if (response === undefined) return [message];
      const firstBlock = encodeBlocks(response.from, response.blocks.slice(0, 1));
      setup.schedule(1000, () => setup.send(to, firstBlock));
      return [];
    },
  };
}
