/** The requests that submit lists of transactions to orderers, and their responses. */
import type { ItemJson } from '../../api/json-types.ts';
import {
  defaultRetryDelayMs,
  type PreparedRequest,
  type Protocol,
  RequestSender,
} from '../harness/request-sender.ts';
import { HttpConnection, type HttpResult, preparePost } from './http-connection.ts';
import { headerIn } from './http-response.ts';

const requestPath = '/v1/transactions?wait=certified&results=refused';

/** A request that submits a copy of this list. Its body may be changed between two submissions. */
export const prepareSubmission = (list: Uint8Array): PreparedRequest =>
  preparePost(requestPath, 'application/vnd.verbatim.envelopes', list);

/** Submits to the orderers with these API ports. A list is confirmed when all of it is certified. */
export const createSubmissionSender = (ports: readonly number[]): RequestSender<HttpResult> =>
  new RequestSender(ports, submissions);

const submissions: Protocol<HttpResult> = {
  connect: (port) => new HttpConnection(port),
  retryDelayOf(result) {
    // The orderer is down or shutting down. The next attempt goes to another one.
    if (result === 'disconnected') return defaultRetryDelayMs;
    if (result === 'malformed') throw new Error('an orderer sent a malformed HTTP response');
    const { status, head, body } = result;
    if (status < 300 && headerIn(head, 'verbatim-rejected') === '0')
      return status === 200 ? undefined : 0;
    if (status === 503)
      return 1000 * Number(headerIn(head, 'retry-after') ?? defaultRetryDelayMs / 1000);
    const items = status === 200 || status === 202 ? (JSON.parse(body) as ItemJson[]) : [];
    if (items.length > 0 && items.every((item) => item.status === 503)) return defaultRetryDelayMs;
    throw new Error(
      `an orderer rejected a list of the load generator: ${status} ${body.slice(0, 300)}`,
    );
  },
};
