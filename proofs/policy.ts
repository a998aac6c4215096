/** Reads a trust policy of c2sp.org/tlog-policy: the keys of logs and witnesses, and the quorum. */
import { toHex } from '../base/text.ts';
import { parseRestart, type Restarted } from '../ledger/verify/restarts.ts';
import type { Sha256 } from './merkle.ts';
import { type KeyRole, type NoteKey, parseKey } from './signed-note.ts';
import { InvalidText, parseDecimal, requireLines } from './text-format.ts';

/** A group has cosigned if `threshold` of its members have. */
type Group = { readonly threshold: number; readonly members: readonly string[] };

/** Witnesses and groups are listed by their names in the policy, each group after its members. */
export type Policy = Restarted & {
  readonly logs: readonly NoteKey[];
  readonly witnesses: ReadonlyMap<string, NoteKey>;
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

/** Throws an `InvalidText` that names the first wrong line. */
export function parsePolicy(sha256: Sha256, text: string): Policy {
  requireLines('the policy', text, policyBytesMax);
  const reader = new PolicyReader(sha256);
  for (const [row, line] of text.split('\n').entries()) reader.readLine(row + 1, line);
  // The format has no line for restarts, so `chain-policy.ts` names them in comments.
  const restarts = (text.match(/(?<=^# ).*/gm) ?? []).flatMap((line) => parseRestart(line) ?? []);
  return { ...reader.finish(), ...(restarts.length > 0 && { restarts }) };
}

class PolicyReader {
  readonly #sha256: Sha256;
  readonly #logs: NoteKey[] = [];
  readonly #witnesses = new Map<string, NoteKey>();
  readonly #groups = new Map<string, Group>();
  /** A key, or a member of a group, that appeared twice would count twice. */
  readonly #usedKeys = new Set<string>();
  readonly #usedMembers = new Set<string>();
  #quorum: string | undefined;
  #line = '';

  constructor(sha256: Sha256) {
    this.#sha256 = sha256;
  }

  readLine(number: number, line: string): void {
    this.#line = `line ${number} of the policy`;
    if (/[^\t -~\u0080-\uffff]/.test(line)) this.#fail('contains a control character');
    const [keyword = '#', ...words] = line.split(/[ \t]+/).filter((word) => word !== '');
    if (keyword.startsWith('#')) return;
    const [first = '', second = '', ...others] = words;
    const hasWords = (min: number, max: number) => words.length >= min && words.length <= max;
    // The last word of a log or a witness may be a URL, which a verifier does not need.
    if (keyword === 'log' && hasWords(1, 2)) this.#logs.push(this.#readKey(first, 'log'));
    else if (keyword === 'witness' && hasWords(2, 3))
      this.#witnesses.set(this.#requireNewName(first), this.#readKey(second, 'witness'));
    else if (keyword === 'group' && others.length > 0)
      this.#groups.set(this.#requireNewName(first), this.#readGroup(second, others));
    else if (keyword === 'quorum' && hasWords(1, 1)) this.#readQuorum(first);
    else this.#fail('is not a log, a witness, a group or the quorum');
  }

  finish(): Policy {
    const quorum = this.#quorum;
    if (this.#logs.length === 0) throw new InvalidText('the policy names no log');
    if (quorum === undefined) throw new InvalidText('the policy names no quorum');
    return { logs: this.#logs, witnesses: this.#witnesses, groups: this.#groups, quorum };
  }

  #readKey(text: string, role: KeyRole): NoteKey {
    const key = parseKey(this.#sha256, `the key in ${this.#line}`, text, role);
    const use = `${role} ${toHex(key.publicKey)}`;
    if (this.#usedKeys.has(use)) this.#fail(`repeats the key of another ${role}`);
    this.#usedKeys.add(use);
    return key;
  }

  #readGroup(rule: string, members: readonly string[]): Group {
    for (const member of members) {
      if (!this.#isDefined(member)) this.#fail('has a member that no earlier line defines');
      if (this.#usedMembers.has(member)) this.#fail('has a member that is listed already');
      this.#usedMembers.add(member);
    }
    if (rule === 'any') return { threshold: 1, members };
    if (rule === 'all') return { threshold: members.length, members };
    const threshold = parseDecimal(`the threshold in ${this.#line}`, rule);
    if (threshold < 1 || threshold > members.length)
      this.#fail(`has a threshold that is not from 1 to ${members.length}`);
    return { threshold, members };
  }

  #readQuorum(name: string): void {
    if (this.#quorum !== undefined) this.#fail('names a second quorum');
    if (name !== noQuorum && !this.#isDefined(name))
      this.#fail('names a quorum that no earlier line defines');
    this.#quorum = name;
  }

  #requireNewName(name: string): string {
    if (name === noQuorum || this.#isDefined(name)) this.#fail('defines a name that is in use');
    return name;
  }

  #isDefined(name: string): boolean {
    return this.#witnesses.has(name) || this.#groups.has(name);
  }

  #fail(what: string): never {
    throw new InvalidText(`${this.#line} ${what}`);
  }
}
