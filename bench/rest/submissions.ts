/** The requests that submit lists of transactions to orderers, and their responses. */

import type { ItemJson } from '../../api/formats/json-types.ts';
import {
  type HttpResponse,
  headerIn,
  ResponseReader,
} from '../../coordination/connection/http-response.ts';
import { openSocket } from '../harness/load.ts';
import {
  type Connection,
  defaultRetryDelayMs,
  type Outcome,
  type PreparedRequest,
  RequestSender,
} from '../harness/request-load.ts';

const responseBytesMax = 1 << 26;

/** The state of its transactions at which a list is confirmed. */
export type Wait = 'decided' | 'certified';

/** A request that submits a copy of this list. Its body may be changed between two submissions. */
export function prepareSubmission(list: Uint8Array, wait: Wait = 'certified'): PreparedRequest {
  const lines = [
    `POST /v1/transactions?wait=${wait}&results=refused HTTP/1.1`,
    'host: 127.0.0.1',
    'content-type: application/vnd.verbatim.envelopes',
    `content-length: ${list.length}`,
  ];
  const head = Buffer.from(`${lines.join('\r\n')}\r\n\r\n`);
  const bytes = Buffer.concat([head, list]);
  return { bytes, body: bytes.subarray(head.length) };
}

/** Submits to the orderers with these API ports. A list is confirmed only as a whole. */
export const createSubmissionSender = (ports: readonly number[]): RequestSender =>
  new RequestSender(ports, connect);

function connect(port: number): Connection {
  const reader = new ResponseReader(responseBytesMax);
  let onOutcome = (_: Outcome): void => {};
  const onData = (bytes: Buffer): void => {
    const response = reader.read(bytes);
    if (response === undefined) return;
    if (response === 'malformed' || headerIn(response.head, 'connection') === 'close')
      socket.destroy();
    onOutcome(outcomeOf(response));
  };
  const socket = openSocket(port, onData, () => onOutcome(defaultRetryDelayMs));
  return {
    get isOpen() {
      return socket.writable;
    },
    send(request) {
      socket.write(request);
      return new Promise((resolve) => {
        onOutcome = resolve;
      });
    },
    close: () => socket.destroy(),
  };
}

function outcomeOf(response: HttpResponse | 'malformed'): Outcome {
  if (response === 'malformed' || !response.isExact)
    return new Error('an orderer sent a malformed HTTP response');
  const { status, head, body } = response;
  if (status < 300 && headerIn(head, 'verbatim-rejected') === '0')
    return status === 200 ? 'confirmed' : 0;
  if (status === 503)
    return 1000 * Number(headerIn(head, 'retry-after') ?? defaultRetryDelayMs / 1000);
  const items = status === 200 || status === 202 ? (JSON.parse(body) as ItemJson[]) : [];
  if (items.length > 0 && items.every((item) => item.status === 503)) return defaultRetryDelayMs;
  const answer = `${status} ${body.slice(0, 300)}`;
  return new Error(`an orderer rejected a list of the load generator: ${answer}`);
}
