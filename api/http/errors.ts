/**
 * All problems that the REST interface returns, in one table. Responses, `/problems/{code}` and
 * the OpenAPI document use it. A published code keeps its meaning.
 */
import { escapeTexts } from '../../base/terminal-text.ts';
import type { RejectionCode } from '../formats/json-types.ts';

type ProblemType = {
  readonly status: number;
  readonly title: string;
  /** What the client can do about it. */
  readonly remedy: string;
};

const entries = {
  'malformed-request': {
    status: 400,
    title: 'Malformed HTTP request',
    remedy: 'Check the request line, the percent-encoding of the URL and the length headers.',
  },
  'malformed-body': {
    status: 400,
    title: 'The body does not match its content type',
    remedy: 'Send valid JSON in UTF-8, or envelopes, each preceded by its length as a varint.',
  },
  schema: {
    status: 400,
    title: 'Unknown, missing or invalid parameter or field',
    remedy: '`errors` names it. `/openapi.json` lists all parameters and fields.',
  },
  'bad-envelope': {
    status: 400,
    title: 'The envelope is not in canonical form',
    remedy:
      'Send common.Envelope with a payload and a signature, minimal varints and no trailing bytes.',
  },
  'wrong-type': {
    status: 400,
    title: 'Clients cannot submit envelopes of this type',
    remedy: 'Use header type MESSAGE (0) or ENDORSER_TRANSACTION (3).',
  },
  'config-invalid': {
    status: 400,
    title: 'Invalid channel config',
    remedy:
      'Create the config update with `verbatim network`, which starts from the config in force.',
  },
  'bad-signature': {
    status: 401,
    title: 'Invalid signature',
    remedy:
      'Sign exactly the payload bytes that are sent, with the private key of the creator. ECDSA signatures must have a low S.',
  },
  'no-credentials': {
    status: 401,
    title: 'The request has no valid credentials',
    remedy:
      'Send `Authorization: Bearer <token>` or a client certificate. `verbatim network clients add` creates a token.',
  },
  'not-a-writer': {
    status: 403,
    title: 'The creator is not a writer of the channel',
    remedy:
      'Sign with a listed identity, or have yours added with `verbatim network writers add`. Data that the orderer signs needs the role `writer`.',
  },
  'not-a-reader': {
    status: 403,
    title: 'The client may not read',
    remedy: 'Give it the role `reader` in `clients.json`.',
  },
  'not-an-operator': {
    status: 403,
    title: 'The client may not use the operations port',
    remedy: 'Give it the role `operator` in `clients.json`.',
  },
  'not-an-administrator': {
    status: 403,
    title: 'The client may not add or remove channels',
    remedy: 'Give it the role `administrator` in `clients.json`.',
  },
  'foreign-user': {
    status: 403,
    title: 'This server serves only the user that runs it',
    remedy:
      'To let in other users and machines, change `api.access` with `verbatim network access`, or give a sidecar a `--token-file`.',
  },
  'config-unauthorised': {
    status: 403,
    title: 'Too few valid signatures on the config update',
    remedy:
      'More than half of the administrators must sign it. Only an update that readmits a consenter is signed by that consenter itself.',
  },
  'foreign-site': {
    status: 403,
    title: 'Pages of this web site may not use this orderer',
    remedy: 'If they may, add the host name of the site to `api.hosts` in `orderer.json`.',
  },
  'not-found': {
    status: 404,
    title: 'No resource at this path',
    remedy: 'Start from the links at `/`.',
  },
  'no-such-channel': {
    status: 404,
    title: 'This orderer does not serve the channel',
    remedy: 'Check the channel name in the URL and in the channel header of the envelope.',
  },
  'no-such-transaction': {
    status: 404,
    title: 'This orderer knows no certified transaction with this id',
    remedy:
      'Retry after a second. If it is still missing, submit the same envelope again: that is safe, unless it may be in a block before `oldest`.',
  },
  'no-such-block': {
    status: 404,
    title: 'This orderer has no such block',
    remedy: 'To wait for a future block, use `minHeight` or the stream.',
  },
  'no-such-tile': {
    status: 404,
    title: 'The log has not grown into this tile',
    remedy: 'Request only the tiles that the size of a log checkpoint calls for.',
  },
  'not-logged': {
    status: 404,
    title: 'The channel has no transparency log, or had none at this block',
    remedy:
      'Use a receipt. `verbatim network settings proofs=true` begins a log for later transactions.',
  },
  'method-not-allowed': {
    status: 405,
    title: 'The path does not support this method',
    remedy: 'Use one of the methods in `Allow`.',
  },
  'not-acceptable': {
    status: 406,
    title: 'No representation matches `Accept`',
    remedy: 'Request one of the media types in `available`.',
  },
  'slow-request': {
    status: 408,
    title: 'The request was not complete in time',
    remedy:
      'Send the headers within 10 seconds and the whole request within 60; split large lists.',
  },
  'identity-conflict': {
    status: 409,
    title: 'Another envelope of the same creator has the same nonce',
    remedy:
      'If it is the same transaction, signed again, the first envelope counts: see `id` and `block`. Otherwise use a new random nonce.',
  },
  'idempotency-conflict': {
    status: 409,
    title: 'The idempotency key was used for other data',
    remedy: 'The first transaction counts: see `id` and `block`. Use a new key for new data.',
  },
  'config-outdated': {
    status: 409,
    title: 'The config update is not based on the config in force',
    remedy: 'Create it again from the newest config block, and collect new signatures.',
  },
  'channel-conflict': {
    status: 409,
    title: 'The channel cannot be joined or removed in the present state of this orderer',
    remedy: '`GET /v1/channels` lists the channels. Use another name, or remove a channel first.',
  },
  'history-replaced': {
    status: 409,
    title: 'The chain does not have the block that the position names',
    remedy:
      'Compare the hashes that you have stored with `/v1/blocks/{block}/header`, undo the blocks that differ, and continue after the last one that is equal.',
  },
  pruned: {
    status: 410,
    title: 'This orderer no longer stores the block',
    remedy: 'Use an orderer that stores more blocks; `oldest` is the first one stored here.',
  },
  'too-large': {
    status: 413,
    title: 'The body, the list or the envelope is too large',
    remedy: 'Stay within `limit`: send several requests, or store large data elsewhere.',
  },
  'unsupported-media-type': {
    status: 415,
    title: 'Unsupported media type or content encoding',
    remedy:
      'Send a body with one of the media types in `supported`, uncompressed or in gzip. curl sends a form unless `-H` sets another `Content-Type`.',
  },
  'expectation-failed': {
    status: 417,
    title: 'Unknown expectation in the header `Expect`',
    remedy: 'Send `Expect: 100-continue` or no such header.',
  },
  'undecodable-data': {
    status: 422,
    title: 'The data of the transaction does not have the requested form',
    remedy: 'Use `decode=base64`, which works for all data.',
  },
  'headers-too-large': {
    status: 431,
    title: 'The request headers are larger than 16 KiB',
    remedy: 'Send fewer or shorter headers.',
  },
  'rate-limited': {
    status: 429,
    title: 'The client has sent too many requests',
    remedy:
      'Send the same request again after `Retry-After`, and put many transactions into one list.',
  },
  internal: {
    status: 500,
    title: 'Internal error',
    remedy: 'Report this bug with the request id, which is also in the log of the orderer.',
  },
  unverifiable: {
    status: 501,
    title: 'The sidecar cannot verify the answers of this route',
    remedy: 'Ask an orderer, and take its answer as a claim.',
  },
  unconfirmed: {
    status: 503,
    title: 'Too few orderers have given the sidecar an answer that it can verify',
    remedy:
      'Retry. With `outcome: unknown`, the transaction may be ordered: repeat it with the same idempotency key.',
  },
  'key-in-use': {
    status: 503,
    title: 'Another list under way has other data for an idempotency key',
    remedy:
      'Send the same request again after `Retry-After`. It gets `idempotency-conflict` if the other list has been ordered.',
  },
  'sidecar-refused': {
    status: 503,
    title: 'The sidecar cannot use the orderers with its credentials, its key or its settings',
    remedy:
      'Keep the request, and repeat it. `detail` and the log of the sidecar tell its operator the cause.',
  },
  'sidecar-full': {
    status: 503,
    title: 'The sidecar has no memory for this request at the moment',
    remedy: 'Send the same request again after `Retry-After`. Nothing of it was submitted.',
  },
  'pool-full': {
    status: 503,
    title: 'This orderer has no capacity for more transactions at the moment',
    remedy: 'Send the same request again after `Retry-After`, to this or another orderer.',
  },
  'log-unavailable': {
    status: 503,
    title: 'This orderer cannot read its Merkle tree, or too few others have cosigned',
    remedy: 'Retry, or ask another orderer. A quorum of orderers must be running.',
  },
  'catching-up': {
    status: 503,
    title: 'This orderer does not have the required blocks yet',
    remedy:
      'Use another orderer, or retry after `Retry-After`. With `outcome: unknown`, the transaction may be ordered: repeat the same envelope, or the same idempotency key at this orderer.',
  },
  recovering: {
    status: 503,
    title: 'This orderer has other certified blocks than the others, and accepts no transactions',
    remedy: 'Use another orderer.',
  },
  'not-a-consenter': {
    status: 503,
    title: 'This orderer is not a consenter of the channel',
    remedy: 'Submit to a consenter; this orderer still serves every block.',
  },
  'restart-too-soon': {
    status: 503,
    title: 'This consenter was readmitted only seconds ago',
    remedy: 'Send the same request again after `Retry-After`.',
  },
  'damaged-block': {
    status: 503,
    title: 'The copy of the block on this orderer is damaged',
    remedy: 'Use another orderer; this one repairs its copy from the others.',
  },
  'too-many-waiters': {
    status: 503,
    title: 'Too many requests are waiting',
    remedy: 'Submit with `wait=admitted` and query the status later.',
  },
  'too-many-streams': {
    status: 503,
    title: 'Too many streams are open',
    remedy: 'Use another orderer, or read ranges of blocks with `/v1/blocks`.',
  },
  'too-many-connections': {
    status: 503,
    title: 'Too many connections are open',
    remedy: 'Reuse connections, and close those that are not needed.',
  },
  'shutting-down': {
    status: 503,
    title: 'This orderer is shutting down',
    remedy: 'Use another orderer.',
  },
} as const satisfies Record<string, ProblemType> & Record<RejectionCode, ProblemType>;

export type ProblemCode = keyof typeof entries;
export const problems: Readonly<Record<ProblemCode, ProblemType>> = entries;

/**
 * Why a request is rejected: a value, never an exception. `extensions` become members of the
 * response.
 */
export type Problem = {
  readonly kind: 'problem';
  readonly code: ProblemCode;
  /** One sentence about this occurrence, with the values. */
  readonly detail: string;
  readonly extensions: Readonly<Record<string, unknown>>;
};

/** The detail may quote a request or another orderer, so its control characters are escaped. */
export function problem(
  code: ProblemCode,
  detail: string,
  extensions: Problem['extensions'] = {},
): Problem {
  return { kind: 'problem', code, detail: escapeTexts(detail), extensions };
}

/**
 * The answer to a submission that may be ordered, or may have been. It has the code `catching-up`, because
 * released clients take every other 503 as proof that data was not accepted, and send it to another orderer.
 */
export const unknownOutcome = (detail: string, extensions: Problem['extensions'] = {}): Problem =>
  problem('catching-up', detail, { ...extensions, outcome: 'unknown' });

/** `where`: a JSON pointer into the body, or the name of a parameter or header. */
export function schemaProblem(where: string, detail: string): Problem {
  return problem('schema', `${where}: ${detail}`, { errors: [{ pointer: where, detail }] });
}

export function isProblem(value: object | undefined): value is Problem {
  return value !== undefined && 'kind' in value && value.kind === 'problem';
}
