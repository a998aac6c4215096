/** Reads a trust policy of c2sp.org/tlog-policy: the keys of logs and witnesses, and the quorum. */
import { toHex } from '../base/text.ts';
import { type OperatorRestart, parseRestart, type Restarted } from '../ledger/verify/restarts.ts';
import type { Sha256 } from './merkle.ts';
import { restorePolicyLines } from './saved-policy.ts';
import { type KeyRole, type NoteKey, parseKey } from './signed-note.ts';
import { InvalidText, parseDecimal, requireText } from './text-format.ts';

/** A group has cosigned if `threshold` of its members have. */
type Group = { readonly threshold: number; readonly members: readonly string[] };

/** Witnesses and groups are listed by their names in the policy, each group after its members. */
export type Policy = Restarted & {
  readonly logs: readonly NoteKey[];
  readonly witnesses: ReadonlyMap<string, NoteKey>;
  /** The witnesses whose keys have a type that this version does not know. They never count for a quorum. */
  readonly unsupported: ReadonlySet<string>;
  readonly groups: ReadonlyMap<string, Group>;
  readonly quorum: string;
};

export const policyBytesMax = 256 << 10;
/** The predefined quorum that needs no cosignature. */
const noQuorum = 'none';

/** True if these witnesses are a quorum. */
export function hasQuorum({ groups, quorum }: Policy, cosigners: Iterable<string>): boolean {
  const satisfied = new Set([noQuorum, ...cosigners]);
  for (const [name, { threshold, members }] of groups)
    if (members.filter((member) => satisfied.has(member)).length >= threshold) satisfied.add(name);
  return satisfied.has(quorum);
}

/** The text may have been mailed. Throws an `InvalidText` that names the first wrong line. */
export function parsePolicy(sha256: Sha256, text: string): Policy {
  requireText('the policy', text, policyBytesMax);
  const lines = restorePolicyLines(text);
  const logs: NoteKey[] = [];
  const witnesses = new Map<string, NoteKey>();
  const unsupported = new Set<string>();
  const groups = new Map<string, Group>();
  /** A key, or a member of a group, that appeared twice would count twice. */
  const usedKeys = new Set<string>();
  const usedMembers = new Set<string>();
  let quorum: string | undefined;
  /** The line that is being read, for errors. */
  let place = '';

  function fail(what: string): never {
    throw new InvalidText(`${place} ${what}`);
  }

  const isDefined = (name: string): boolean =>
    witnesses.has(name) || unsupported.has(name) || groups.has(name);

  function requireNewName(name: string): void {
    if (name === noQuorum || isDefined(name)) fail('defines a name that is in use');
  }

  function readKey(text: string, role: KeyRole): NoteKey | undefined {
    const key = parseKey(sha256, `the key in ${place}`, text, role);
    if (key === undefined) return undefined;
    const use = `${role} ${toHex(key.publicKey)}`;
    if (usedKeys.has(use)) fail(`repeats the key of another ${role}`);
    usedKeys.add(use);
    return key;
  }

  function readGroup(rule: string, members: readonly string[]): Group {
    for (const member of members) {
      if (!isDefined(member)) fail('has a member that no earlier line defines');
      if (usedMembers.has(member)) fail('has a member that is listed already');
      usedMembers.add(member);
    }
    if (rule === 'any') return { threshold: 1, members };
    if (rule === 'all') return { threshold: members.length, members };
    const threshold = parseDecimal(`the threshold in ${place}`, rule);
    if (threshold < 1 || threshold > members.length)
      fail(`has a threshold that is not from 1 to ${members.length}`);
    return { threshold, members };
  }

  for (const [row, line] of lines.entries()) {
    place = `line ${row + 1} of the policy`;
    if (/[^ -~\u0080-\uffff]/.test(line)) fail('contains a control character');
    const [keyword = '#', ...words] = line.split(' ').filter((word) => word !== '');
    if (keyword.startsWith('#')) continue;
    const [first = '', second = '', ...others] = words;
    const hasWords = (min: number, max: number) => words.length >= min && words.length <= max;
    // The last word of a log or a witness may be a URL, which a verifier does not need.
    if (keyword === 'log' && hasWords(1, 2)) {
      const key = readKey(first, 'log');
      if (key) logs.push(key);
    } else if (keyword === 'witness' && hasWords(2, 3)) {
      requireNewName(first);
      const key = readKey(second, 'witness');
      if (key) witnesses.set(first, key);
      else unsupported.add(first);
    } else if (keyword === 'group' && others.length > 0) {
      requireNewName(first);
      groups.set(first, readGroup(second, others));
    } else if (keyword === 'quorum' && hasWords(1, 1)) {
      if (quorum !== undefined) fail('names a second quorum');
      if (first !== noQuorum && !isDefined(first))
        fail('names a quorum that no earlier line defines');
      quorum = first;
    } else fail('is not a log, a witness, a group or the quorum');
  }

  const restarts = lines.flatMap(readRestart);
  if (logs.length === 0) throw new InvalidText('the policy names no log with an Ed25519 key');
  if (quorum === undefined) throw new InvalidText('the policy names no quorum');
  return { logs, witnesses, unsupported, groups, quorum, ...(restarts.length > 0 && { restarts }) };
}

/** The format has no line for restarts, so `chain-policy.ts` names them in comments. Verdicts must not lose them. */
function readRestart(line: string, row: number): OperatorRestart[] {
  if (!line.startsWith('# This rests on the restart in block')) return [];
  const restart = parseRestart(line.slice('# '.length));
  if (restart) return [restart];
  throw new InvalidText(`line ${row + 1} of the policy names a restart, but is broken or cut off`);
}
