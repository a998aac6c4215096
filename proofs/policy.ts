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
  const reader = new PolicyReader(sha256);
  const lines = restorePolicyLines(text);
  for (const [row, line] of lines.entries()) reader.readLine(row + 1, line);
  const restarts = lines.flatMap(readRestart);
  return { ...reader.finish(), ...(restarts.length > 0 && { restarts }) };
}

/** The format has no line for restarts, so `chain-policy.ts` names them in comments. Verdicts must not lose them. */
function readRestart(line: string, row: number): OperatorRestart[] {
  if (!line.startsWith('# This rests on the restart in block')) return [];
  const restart = parseRestart(line.slice('# '.length));
  if (restart) return [restart];
  throw new InvalidText(`line ${row + 1} of the policy names a restart, but is broken or cut off`);
}

class PolicyReader {
  readonly #sha256: Sha256;
  readonly #logs: NoteKey[] = [];
  readonly #witnesses = new Map<string, NoteKey>();
  readonly #unsupported = new Set<string>();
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
    if (/[^ -~\u0080-\uffff]/.test(line)) this.#fail('contains a control character');
    const [keyword = '#', ...words] = line.split(' ').filter((word) => word !== '');
    if (keyword.startsWith('#')) return;
    const [first = '', second = '', ...others] = words;
    const hasWords = (min: number, max: number) => words.length >= min && words.length <= max;
    // The last word of a log or a witness may be a URL, which a verifier does not need.
    if (keyword === 'log' && hasWords(1, 2)) this.#readLog(first);
    else if (keyword === 'witness' && hasWords(2, 3))
      this.#readWitness(this.#requireNewName(first), second);
    else if (keyword === 'group' && others.length > 0)
      this.#groups.set(this.#requireNewName(first), this.#readGroup(second, others));
    else if (keyword === 'quorum' && hasWords(1, 1)) this.#readQuorum(first);
    else this.#fail('is not a log, a witness, a group or the quorum');
  }

  finish(): Policy {
    const quorum = this.#quorum;
    if (this.#logs.length === 0)
      throw new InvalidText('the policy names no log with an Ed25519 key');
    if (quorum === undefined) throw new InvalidText('the policy names no quorum');
    const [witnesses, unsupported] = [this.#witnesses, this.#unsupported];
    return { logs: this.#logs, witnesses, unsupported, groups: this.#groups, quorum };
  }

  #readLog(text: string): void {
    const key = this.#readKey(text, 'log');
    if (key) this.#logs.push(key);
  }

  #readWitness(name: string, text: string): void {
    const key = this.#readKey(text, 'witness');
    if (key) this.#witnesses.set(name, key);
    else this.#unsupported.add(name);
  }

  #readKey(text: string, role: KeyRole): NoteKey | undefined {
    const key = parseKey(this.#sha256, `the key in ${this.#line}`, text, role);
    if (key === undefined) return undefined;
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
    return this.#witnesses.has(name) || this.#unsupported.has(name) || this.#groups.has(name);
  }

  #fail(what: string): never {
    throw new InvalidText(`${this.#line} ${what}`);
  }
}
