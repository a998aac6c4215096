/** The word of one orderer. The client library gives none, because it verifies each answer and waits for certificates. */
import type { ChainJson, ItemJson, TransactionJson } from '../../api/formats/json-types.ts';
import { fetchBody, parseJson, type RequestOptions } from '../../client/transport/request.ts';
import { encodeList } from '../../ledger/envelope.ts';

async function ask<T>(url: string, content: RequestOptions = {}): Promise<T> {
  return parseJson(
    (await fetchBody(url, { bytesMax: 1 << 20, timeoutMs: 60_000, ...content })).body,
  );
}

/** `url`: that of an orderer, or of a channel at it. */
export const fetchChain = (url: string): Promise<ChainJson> => ask(`${url}/v1/chain`);

/** Resolves as soon as the orderer has decided the data, which it signs. */
export const decideData = (url: string, body: Uint8Array): Promise<TransactionJson> =>
  ask(`${url}/v1/transactions?sign=orderer&wait=decided`, {
    type: 'application/octet-stream',
    body,
  });

/** Like `decideData`, for signed envelopes. */
export const decideList = (url: string, envelopes: readonly Uint8Array[]): Promise<ItemJson[]> =>
  ask(`${url}/v1/transactions?wait=decided`, {
    type: 'application/vnd.verbatim.envelopes',
    body: encodeList(envelopes),
  });
