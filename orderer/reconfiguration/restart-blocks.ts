/**
 * Appends the blocks that an operator brings to a restart. A running orderer gets them in the second round
 * (`operator-restart.ts`). One that was stopped finds the restart block in its folder when it starts.
 */
import { headerHash, parseBlock, parseRawDataBlock } from '../../ledger/block.ts';
import { isOperatorRestart } from '../../ledger/config/operator-restart.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import { verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import type { Services } from '../services/services.ts';
import { appendRun } from '../verification/received-blocks.ts';

type Dependencies = Pick<Services, 'crypto' | 'configs' | 'store' | 'log'>;
type Appender = Pick<Services['store'], 'append'>;

export const notARestart =
  'the block is not a restart block of this chain under its current config';

/**
 * Verifies the next blocks of the chain, and appends them through the running channel. Those that the ledger has are
 * compared and skipped. Returns the first error.
 */
export function appendRestartBlocks(
  dependencies: Dependencies,
  channel: Appender,
  blocks: readonly Uint8Array[],
): string | undefined {
  const { crypto, store } = dependencies;
  for (const bytes of blocks) {
    const header = parseRawDataBlock(bytes)?.header;
    if (header === undefined) return 'a block is not canonically encoded';
    const { number } = header;
    if (number >= store.height) {
      const error = appendNext(dependencies, channel, bytes);
      if (error !== undefined) return error;
    } else if (store.conflictsWith({ number, headerHash: headerHash(crypto.sha256, header) })) {
      return `this orderer has another block ${number}`;
    }
  }
  return undefined;
}

/**
 * For a block that an operator has put into the folder before the start. No channel runs yet, so it needs no
 * announcement. Resolves when it is durable, so that votes of the new epoch that are lost later are recognised as
 * lost. False if the block is rejected.
 */
export async function appendRestartBlockAtStart(
  dependencies: Dependencies,
  bytes: Uint8Array,
): Promise<boolean> {
  const { crypto, configs, store, log } = dependencies;
  const block = parseBlock(bytes);
  const isRestart = block !== undefined && isOperatorRestart(crypto, configs.newest, block);
  const why = isRestart ? appendNext(dependencies, store, bytes) : notARestart;
  if (why !== undefined) {
    log({ level: 'warn', message: 'restart block rejected', why });
    return false;
  }
  const { height } = store;
  log({ level: 'warn', message: 'channel restarted by the administrators', height });
  await whenDurable(store);
  return true;
}

function appendNext(
  { crypto, configs, store }: Dependencies,
  appender: Appender,
  bytes: Uint8Array,
): string | undefined {
  const run = verifyBlocks({ crypto, config: configs.newest }, store.height, [bytes]);
  return appendRun(run, { crypto, configs }, store, (block) => appender.append(block));
}
