/** Routes for the administrator's commands, which run on another machine than the orderer. */
import { toBase64 } from '../../../ledger/text.ts';
import { problem } from '../../http/errors.ts';
import { jsonType, octetStreamType } from '../../http/media-types.ts';
import type { InstallationJson, RestartJson } from '../../json-types.ts';
import { channelRoute, httpResponse, noStore } from '../route.ts';
import type { QueryParameter } from '../schemas/parameters.ts';
import { binary } from '../schemas/values.ts';
import { schemaRef } from '../schemas.ts';

const notAdministered = problem(
  'not-found',
  '`verbatim network` does not administer this orderer.',
);

const challengePattern = /^[0-9a-f]{64}$/;
const challenge: QueryParameter<string> = {
  description: '32 random bytes in hex, which the orderer signs with each of its keys',
  schema: { type: 'string', pattern: challengePattern.source },
  parse: (text) => (challengePattern.test(text) ? text : undefined),
  defaultValue: '0'.repeat(64),
};

const approvalPattern = /^([0-9a-f]{2}){1,256}$/;
const approval: QueryParameter<Uint8Array | undefined> = {
  description:
    "An administrator's signature for this orderer, in hex. With it the block is announced, which must succeed at all orderers that are left. Without it the block is appended",
  schema: { type: 'string', pattern: approvalPattern.source },
  parse: (text) => (approvalPattern.test(text) ? Buffer.from(text, 'hex') : undefined),
  defaultValue: undefined,
};

export const installationRoute = channelRoute({
  method: 'GET',
  path: '/installation',
  operationId: 'getInstallation',
  summary: 'For operators: the folder of this orderer, the addresses it knows, proofs of its keys',
  isForOperators: true,
  parameters: { challenge },
  produces: { [jsonType]: schemaRef('Installation') },
  async handler({ channel: { port }, query }) {
    if (port.administration === undefined) return notAdministered;
    const { keys, ...rest } = await port.administration.installation(query.challenge);
    const body: InstallationJson = {
      ...rest,
      keys: keys.map(({ publicKey, proof }) => ({ publicKey, proof: toBase64(proof) })),
    };
    return httpResponse(jsonType, JSON.stringify(body), noStore);
  },
});

export const restartRoute = channelRoute({
  method: 'POST',
  path: '/restart',
  operationId: 'restartChannel',
  summary: 'For operators: continue with a restart block that the administrators have signed',
  isForOperators: true,
  parameters: { approval },
  consumes: { [octetStreamType]: binary },
  produces: { [jsonType]: schemaRef('Restart') },
  async handler({ channel: { port }, body, query }) {
    if (port.administration === undefined) return notAdministered;
    const why = await port.administration.restart(Uint8Array.from(body), query.approval);
    if (why !== undefined) return problem('config-invalid', `Restart block rejected: ${why}.`);
    const result: RestartJson = { height: String(port.height) };
    return httpResponse(jsonType, JSON.stringify(result), noStore);
  },
});
