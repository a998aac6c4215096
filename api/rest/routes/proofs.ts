/** Routes of the transparency log: the proof of a transaction, the policy, and the resources of c2sp.org/tlog-tiles. */

import { attempt } from '../../../base/attempt.ts';
import type { Crypto } from '../../../ledger/crypto-interface.ts';
import { empty } from '../../../ledger/protobuf.ts';
import {
  configsUpTo,
  readAnchor,
  type VerifiedConfig,
  verifyConfig,
} from '../../../ledger/verify/anchor.ts';
import { formatPolicy, proofsOffCause } from '../../../proofs/chain-policy.ts';
import { isRefusal, type Refusal } from '../../../proofs/log-reads.ts';
import { formatProof } from '../../../proofs/proof.ts';
import { batchProofsMax, encodeBatch } from '../../../proofs/proof-batch.ts';
import { parseTilePath } from '../../../proofs/tiles.ts';
import { described, matching, text } from '../../formats/json-schema.ts';
import { isProblem, type Problem, problem, schemaProblem } from '../../http/errors.ts';
import { octetStreamType, textType } from '../../http/media-types.ts';
import { httpResponse, noCache, noStore, textResponse } from '../../http/responses.ts';
import { confirmNewestBlocks } from '../../waits.ts';
import type { ChannelContext } from '../channel-contexts.ts';
import type { App } from '../context.ts';
import { readProofBatch } from '../proof-batches.ts';
import { unconfirmedProblem } from '../read-waits.ts';
import { enumParameter, named, parameter, query, returns, uint64Text } from '../route-schemas.ts';
import { hex } from '../text.ts';
import { findCertified, idParams } from './transactions.ts';

const problemCodes = {
  'not-logged': 'not-logged',
  pruned: 'pruned',
  missing: 'no-such-tile',
  unavailable: 'log-unavailable',
} as const;

const problemOf = ({ refusal, why }: Refusal): Problem => problem(problemCodes[refusal], why);

export async function proofRoutes(app: App): Promise<void> {
  app.get('/transactions/:id/proof', {
    schema: {
      operationId: 'getProof',
      summary:
        'Proof of this transaction alone, verifiable offline (c2sp.org/tlog-proof); 404 until certified',
      params: idParams,
      querystring: query({
        envelope: enumParameter(
          '`false`: the proof has only the hash of the envelope, for parsers whose lines end at 64 KiB',
          ['true', 'false'],
          'true',
        ),
      }),
      response: returns(textType),
    },
    async handler({ channel, params: { id }, query }) {
      const transaction = await findCertified(channel, id);
      if (isProblem(transaction)) return transaction;
      const place = { block: transaction.block.head.number, index: transaction.index };
      // A copy, so that the block is not kept in memory while the cosignatures are collected.
      const envelope = query.envelope === 'true' ? Uint8Array.from(transaction.envelope) : empty;
      const proof = await channel.port.transparencyLog.proveEntry(place);
      return isRefusal(proof) ? problemOf(proof) : textResponse(formatProof(proof, envelope));
    },
  });

  app.get('/proofs', {
    schema: {
      operationId: 'listProofs',
      summary:
        'Proofs of several transactions under one checkpoint, in a compact form. It denies none: ask for a missing one alone',
      querystring: query({
        ids: parameter(`Up to ${batchProofsMax} different IDs, separated by commas. Required`, {
          title: `1 to ${batchProofsMax} IDs, separated by commas`,
          ...matching(`^[0-9a-f]{64}(,[0-9a-f]{64}){0,${batchProofsMax - 1}}$`),
        }),
        envelope: enumParameter('`false`: without the envelopes', ['true', 'false'], 'true'),
        headers: enumParameter(
          '`true`: with the headers of their blocks',
          ['true', 'false'],
          'false',
        ),
      }),
      response: returns(octetStreamType),
    },
    async handler({ channel, query }) {
      const ids = query.ids?.split(',');
      if (ids === undefined || new Set(ids).size < ids.length)
        return schemaProblem('ids', 'must have one or more different IDs');
      const batch = await readProofBatch(channel, ids, {
        hasEnvelopes: query.envelope === 'true',
        hasHeaders: query.headers === 'true',
      });
      return httpResponse(octetStreamType, encodeBatch(batch), noStore);
    },
  });

  app.get('/log/checkpoint', {
    schema: {
      operationId: 'getCheckpoint',
      summary:
        'Log checkpoint: size and root of the log with all certified transactions, cosigned by a quorum (c2sp.org/tlog-checkpoint)',
      querystring: query({
        covers: enumParameter(
          '`local`: only the blocks of this orderer, without ruling out that more are certified',
          ['all', 'local'],
          'all',
        ),
      }),
      response: returns(textType),
    },
    config: { role: 'auditor' },
    async handler({ channel: { port }, query: { covers }, getSignal }) {
      // A reader could take an outdated checkpoint for a chain that has lost its end.
      if (covers === 'all' && !(await confirmNewestBlocks(port, getSignal())))
        return unconfirmedProblem(port);
      const checkpoint = await port.transparencyLog.readCheckpoint();
      return isRefusal(checkpoint) ? problemOf(checkpoint) : textResponse(checkpoint);
    },
  });

  app.get('/log/policy', {
    schema: {
      operationId: 'getPolicy',
      summary:
        'The keys and the quorum that verify proofs (c2sp.org/tlog-policy). Whoever does not trust this orderer derives them from block 0',
      querystring: query({
        block: parameter('The policy that was in force after this block', uint64Text),
      }),
      response: returns(textType),
    },
    config: { role: 'auditor', isLarge: true, readsNewest: () => true },
    async handler({ channel, query: { block = Number.POSITIVE_INFINITY } }) {
      const { crypto } = app.api;
      const configs = await readVerifiedConfigs(crypto, channel);
      if (isProblem(configs)) return configs;
      const policy = formatPolicy(
        crypto.sha256,
        configs.filter((config) => config.block <= Number(block)),
      );
      if (policy !== undefined) return textResponse(policy);
      return problem('not-logged', `There is no log, because ${proofsOffCause}.`);
    },
  });

  app.get('/log/tile/*', {
    schema: {
      operationId: 'getTile',
      summary: 'Up to 256 hashes or entries of the log (c2sp.org/tlog-tiles)',
      params: named({
        '*': described(
          text,
          'Level or `entries`, index, and the width of a partial tile: `0/x001/067.p/17`',
        ),
      }),
      response: returns(octetStreamType),
    },
    config: { role: 'auditor' },
    async handler({ channel, params }) {
      const tile = parseTilePath(params['*']);
      if (tile === undefined)
        return problem('not-found', 'The path of a tile has a form such as `0/x001/067.p/17`.');
      const bytes = await channel.port.transparencyLog.readTile(tile);
      if (isRefusal(bytes)) return problemOf(bytes);
      // After a restore the same path has other hashes, so caches must ask again, as for blocks.
      const etag = `"${hex(app.api.crypto.sha256(bytes))}"`;
      return httpResponse(octetStreamType, bytes, { ...noCache, etag });
    },
  });
}

/** Other requests are served between two pages. */
const pageBytes = 32 << 10;

const newestConfigs = new WeakMap<ChannelContext, VerifiedConfig>();

/**
 * The configs from block 0 to the one in force, as a client verifies them, which also tells who has signed each chain restart.
 * They are read when the policy is first asked for, and each is verified once. Empty for a channel of Fabric, which has no log.
 */
async function readVerifiedConfigs(
  crypto: Crypto,
  channel: ChannelContext,
): Promise<VerifiedConfig[] | Problem> {
  if (!newestConfigs.has(channel)) {
    const block = await channel.blockCache.read(0);
    if (isProblem(block)) return block;
    const genesis = attempt(() => readAnchor(crypto, Uint8Array.from(block.bytes)).config);
    if (genesis?.kind !== 'verbatim') return [];
    if (!newestConfigs.has(channel)) newestConfigs.set(channel, genesis);
  }
  for (const { lastConfigBlock } = channel.port.chain(); ;) {
    let config = newestConfigs.get(channel)!;
    if (config.block >= lastConfigBlock) return configsUpTo(config);
    const page = await channel.port.configBlocks(config.block, pageBytes);
    // Another request has verified this page meanwhile.
    if (newestConfigs.get(channel) !== config) continue;
    if (page.length === 0) return unreadable(config, 'it is damaged or not read yet');
    for (const bytes of page) {
      const next = verifyConfig(crypto, config, Uint8Array.from(bytes));
      if (typeof next === 'string') return unreadable(config, next);
      config = next;
      newestConfigs.set(channel, config);
    }
  }
}

const unreadable = ({ block }: VerifiedConfig, why: string): Problem =>
  problem('log-unavailable', `This orderer lacks the config after that of block ${block}: ${why}.`);
