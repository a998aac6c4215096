/**
 * One lie as data, and the message that it forges. A *step* is one message that the liar receives, or sends to
 * any number of peers. Until the first lie, all runs of a scene have the same steps.
 */

import { SeededRandom } from '../../support/seeded-random.ts';
import { applyChange, type ChangeContext } from '../adversary/changes.ts';
import { copyOf, type Fields, fieldsOf, isBytes } from '../adversary/fields.ts';
import type { Message } from '../adversary/wire-codec.ts';

export type Direction = 'sent' | 'received';

export type FieldChange = {
  readonly path: string;
  /** Which of the fields with this path, if they are in a list. */
  readonly item: number;
  /** They select a change of `adversary/changes.ts`. */
  readonly name: string;
  readonly detail: number;
  /** True if all digests change too, as they would in a true message about another view, sequence or batch. */
  readonly inventsDigests: boolean;
};

export type Act =
  | { readonly manner: 'withholds' }
  /** `drips`: the messages pass one by one, `delayMs` apart, and each of their lists keeps one item. */
  | { readonly manner: 'delays' | 'drips'; readonly delayMs: number }
  | { readonly manner: 'changes'; readonly change: FieldChange }
  /** Sends one more message: an earlier one again, a later one early, or one that a peer has sent. */
  | { readonly manner: 'adds'; readonly fields: Fields; readonly change: FieldChange | undefined };

export type Lie = Act & {
  readonly step: number;
  readonly direction: Direction;
  /** Undefined: all kinds. */
  readonly kind: string | undefined;
  readonly peers: readonly number[];
  /** False: the lie concerns only the first such message from its step on. */
  readonly isLasting: boolean;
};

/** From this step on, the liar says nothing. If it hangs, its connections stay open. */
export type Silence = { readonly step: number; readonly manner: 'dies' | 'hangs' };

export type Forgery = Message & { readonly signsAgain: boolean };

const isSignature = (path: string): boolean => /(signature|proof)$/.test(path);

/** Undefined if the message has no such field, or the change has no value for it. */
export function forge(
  { kind, fields: original }: Message,
  change: FieldChange | undefined,
  context: Pick<ChangeContext, 'memory' | 'strides'>,
): Forgery | undefined {
  if (change === undefined) return { kind, fields: original, signsAgain: false };
  const fields = copyOf(original);
  const all = fieldsOf(fields);
  const field = all.filter(({ path }) => path === change.path)[change.item];
  const random = new SeededRandom(0n, 'lies');
  if (field === undefined) return undefined;
  if (!applyChange(field, change, { ...context, random, otherMemory: undefined })) return undefined;
  if (change.inventsDigests) {
    const digests = all.filter(({ path }) => /(digest|head)$/.test(path));
    if (digests.length === 0) return undefined;
    for (const { set } of digests) set(Buffer.from(random.bytes(32)).toString('hex'));
  }
  return { kind, fields, signsAgain: !isSignature(change.path) };
}

export function withShortLists({ kind, fields }: Message): Forgery {
  const shortened = Object.entries(fields).map(([name, value]) => [
    name,
    Array.isArray(value) ? value.slice(0, 1) : value,
  ]);
  return { kind, fields: Object.fromEntries(shortened), signsAgain: true };
}

/**
 * The values that the liar can only copy, and so cannot send before it has seen them: the signatures of others and of
 * counters, and blocks and envelopes, which contain such. It can make the outer signature of a message that it sends.
 */
export function unforgeableValuesOf(fields: Fields, direction: Direction): string[] {
  return fieldsOf(fields).flatMap(({ path, value }) => {
    if (isBytes(value)) return value.some(Boolean) ? [Buffer.from(value).toString('latin1')] : [];
    const isOwn = direction === 'sent' && !path.includes('.');
    return isSignature(path) && value !== '' && !isOwn ? [String(value)] : [];
  });
}

export function describeLie(lie: Lie): string {
  const { step, manner, kind = 'all messages', direction, peers, isLasting } = lie;
  const when = `${isLasting ? 'from' : 'at'} step ${step}`;
  const text = `${when} it ${manner} ${kind} ${direction === 'sent' ? 'to' : 'from'} ${peers.join(', ')}`;
  if ('delayMs' in lie) return `${text} (${lie.delayMs} ms)`;
  if (!('change' in lie) || lie.change === undefined) return text;
  const { path, name, inventsDigests } = lie.change;
  return `${text} (${path}: ${name}${inventsDigests ? ', with invented digests' : ''})`;
}
