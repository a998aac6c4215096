/**
 * Rules for the envelopes of clients that admission does not have, because they depend on the clock or
 * do not apply to other orderers. Refused envelopes do not affect the others of a list.
 */

import type { RejectionCode } from '../../api/formats/json-types.ts';
import type { ItemResult, ListResult } from '../../api/port.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { computeEnvelopeId, encodeList, splitList } from '../../ledger/envelope.ts';
import { toHex } from '../encoding/bytes.ts';

export type Refusal = { readonly code: RejectionCode; readonly detail: string };

export type ClientRules = {
  /** Undefined if the envelope may be submitted. Admission judges malformed ones. */
  check(envelope: Uint8Array): Refusal | undefined;
  /** Why the signature of an envelope was rejected; undefined if there is nothing to add. */
  explainSignature(envelope: Uint8Array): Refusal | undefined;
};

/** Signatures that are verified again in one list, to tell the cause. */
const explainedMax = 10;

/** Submits the envelopes of a list that pass the check. The result has one item for each envelope. */
export async function submitChecked(
  list: Uint8Array,
  rules: ClientRules,
  sha256: Crypto['sha256'],
  submit: (list: Uint8Array) => Promise<ListResult | undefined>,
): Promise<ListResult | undefined> {
  const envelopes = splitList(list);
  if (envelopes === undefined) return submit(list);
  const refused = new Map<number, ItemResult>();
  /** The position in the submitted list, by index in the client's. */
  const positions = new Map<number, number>();
  for (const [index, envelope] of envelopes.entries()) {
    const refusal = rules.check(envelope);
    if (refusal === undefined) positions.set(index, positions.size);
    else {
      const id = toHex(computeEnvelopeId(sha256, envelope));
      refused.set(index, { kind: 'rejected', id, ...refusal });
    }
  }
  const isPassed = (_: Uint8Array, index: number): boolean => positions.has(index);
  const passed = refused.size === 0 ? list : encodeList(envelopes.filter(isPassed));
  const result = passed.length === 0 ? undefined : await submit(passed);
  if (result === undefined && positions.size > 0) return undefined;
  let explainedCount = 0;
  const submittedItem = (index: number): ItemResult => {
    const item = (result as ListResult).item(positions.get(index) as number);
    const isInvalid = item.kind === 'rejected' && item.code === 'bad-signature';
    if (!isInvalid || ++explainedCount > explainedMax) return item;
    return { ...item, ...rules.explainSignature(envelopes[index]!) };
  };
  return {
    count: envelopes.length,
    admittedCount: result?.admittedCount ?? 0,
    rejectedCount: refused.size + (result?.rejectedCount ?? 0),
    isComplete: result?.isComplete ?? true,
    item: (index) => refused.get(index) ?? submittedItem(index),
  };
}
