/** The requests with which a restart reads the journal of a REST orderer, and has its voted blocks signed. */

import { toHex } from '../../base/text.ts';
import { readBody, request } from '../../client/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';
import { approveBlocks } from '../../orderer/restart/block-keeper.ts';
import type { RestartPeer } from '../../orderer/restart/restart-plan.ts';
import { fetchChallenge, postBlock, type Survivor } from './rest-block.ts';

/** An orderer verifies the signature of each transaction in the blocks. */
const requestTimeoutMs = 120_000;
const responseBytesMax = 100 << 20;

/** `administrator` approves the blocks that the orderer is to sign in `epoch`. */
export function restartPeerOf(
  survivor: Survivor,
  administrator: Signer,
  epoch: Uint8Array,
): RestartPeer {
  const send = async (query: string, blocks?: readonly Uint8Array[]) => {
    const response = await request(`${survivor.url}/v1/restart/blocks${query}`, {
      signal: AbortSignal.timeout(requestTimeoutMs),
      ...(blocks && { type: 'application/octet-stream', body: encodeList(blocks) }),
    });
    return JSON.parse(fromUtf8(await readBody(response, responseBytesMax)));
  };
  return {
    id: survivor.id,
    report: () => send(''),
    check: (blocks) => send('', blocks),
    async sign(blocks) {
      const challenge = await fetchChallenge(survivor);
      if (challenge === undefined) throw new Error('it does not report its installation');
      const approval = approveBlocks(nodeCrypto, administrator, blocks, { epoch, challenge });
      return send(`?approvals=${toHex(approval)}`, blocks);
    },
    async append(blocks) {
      for (const block of blocks) await postBlock(survivor, '', block);
    },
  };
}
