import t from 'tap';
import type { ItemResult, ListResult } from '../../../api/port.ts';
import { toHex } from '../../../base/text.ts';
import { createClientRules } from '../../../fabric/channels/client-rules.ts';
import { channelConfig } from '../../../ledger/config/config.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import {
  computeEnvelopeId,
  encodeEnvelope,
  encodeList,
  encodePayload,
  headerTypes,
  serializedIdentity,
  splitList,
} from '../../../ledger/envelope.ts';
import { type Refusal, submitChecked } from '../../../orderer/api-adapter/client-check.ts';
import { TestAuthority } from '../../support/fabric/certificates.ts';
import { fabricGenesis } from '../../support/vectors.ts';

const config = channelConfig(nodeCrypto, fabricGenesis);
const client = new TestAuthority('root').issue({ name: 'client' });
const expiresMs = Date.parse('2100-01-01T00:00:00Z');

function envelope(type: number, data: string): Uint8Array {
  const payload = encodePayload({
    ...{ type, channel: 'mychannel', timestampMs: 0, nonce: Buffer.from(data) },
    creator: serializedIdentity('Org1MSP', client.certificate),
    data: Buffer.from(data),
  });
  return encodeEnvelope(payload, client.signer.sign(payload));
}

t.test('client rules: configs and expired identities are refused as by Broadcast', async (t) => {
  const check = (isChecked: boolean, nowMs = 0) =>
    createClientRules(
      nodeCrypto,
      () => config,
      isChecked,
      () => nowMs,
    ).check;
  const transaction = envelope(headerTypes.endorserTransaction, 'a');
  t.equal(check(true)(transaction), undefined);
  t.equal(check(true)(Buffer.from('junk')), undefined, 'admission has the reason');
  t.match(check(true, expiresMs)(transaction), { code: 'not-a-writer', detail: /expired/ });
  t.equal(check(false, expiresMs)(transaction), undefined);
  for (const type of [headerTypes.config, headerTypes.configUpdate])
    t.match(check(true)(envelope(type, 'a')), { code: 'wrong-type', detail: /channel update/ });
});

t.test('client rules: a refused creator is told from a wrong signature', async (t) => {
  const signed = envelope(headerTypes.message, 'a');
  const { explainSignature } = createClientRules(nodeCrypto, () => config, true);
  const stranger = { code: 'not-a-writer', detail: /"Org1MSP" .* certificate of it/ };
  t.match(explainSignature(signed), stranger);
  const submit = async (): Promise<ListResult> => {
    const rejected = { kind: 'rejected', id: '', code: 'bad-signature', detail: '' } as const;
    const counts = { count: 12, admittedCount: 0, rejectedCount: 12 };
    return { ...counts, isComplete: true, item: () => rejected };
  };
  const rules = { check: () => undefined, explainSignature };
  const list = encodeList(Array.from({ length: 12 }, () => signed));
  const result = (await submitChecked(list, rules, nodeCrypto.sha256, submit))!;
  const codes = [...Array(12).keys()].map((index) => (result.item(index) as Refusal).code);
  t.strictSame(codes.slice(8), ['not-a-writer', 'not-a-writer', 'bad-signature', 'bad-signature']);
});

t.test('client check: a refused envelope does not affect the others of its list', async (t) => {
  const submitted: Uint8Array[][] = [];
  const submit = async (list: Uint8Array): Promise<ListResult> => {
    const items = splitList(list)!;
    submitted.push(items);
    const item = (index: number): ItemResult => {
      const id = toHex(computeEnvelopeId(nodeCrypto.sha256, items[index]!));
      return { kind: 'admitted', id, duplicate: false, status: 'admitted', place: undefined };
    };
    const count = items.length;
    return { count, admittedCount: count, rejectedCount: 0, isComplete: false, item };
  };
  const envelopes = ['a', 'b', 'c'].map((data) => envelope(headerTypes.message, data));
  const ids = envelopes.map((each) => toHex(computeEnvelopeId(nodeCrypto.sha256, each)));
  const run = async (refused: readonly number[]) => {
    const check = (each: Uint8Array) =>
      refused.some((index) => Buffer.compare(each, envelopes[index]!) === 0)
        ? ({ code: 'not-a-writer', detail: 'no' } as const)
        : undefined;
    const rules = { check, explainSignature: () => undefined };
    const result = (await submitChecked(encodeList(envelopes), rules, nodeCrypto.sha256, submit))!;
    const items = [0, 1, 2].map((index) => result.item(index));
    t.strictSame(
      items.map(({ id }) => id),
      ids,
    );
    const kinds = items.map(({ kind }) => kind);
    return [kinds.join(' '), result.admittedCount, result.rejectedCount, result.isComplete];
  };
  t.strictSame(await run([]), ['admitted admitted admitted', 3, 0, false]);
  t.strictSame(await run([1]), ['admitted rejected admitted', 2, 1, false]);
  t.equal(submitted[1]?.length, 2);
  t.strictSame(await run([0, 1, 2]), ['rejected rejected rejected', 0, 3, true]);
  t.equal(submitted.length, 2, 'nothing is left to submit');
});
