/** What `verbatim bench calls` measures: each row is one call with one input, through some interfaces. */
import { Failure } from '../../base/failure.ts';
import { largeBytes, type PartName, smallBytes, titleOfPart } from './chain.ts';
import type { CallName, InterfaceName } from './interfaces/calls.ts';

export type Row = {
  readonly title: string;
  /** `manual`: the three calls of `docs/applications.md`, with their usual input. */
  readonly group: keyof typeof interfacesByGroup;
  readonly interfaces: readonly InterfaceName[];
  readonly call: CallName;
  readonly callers: number;
  /** The part of the chain that it reads. Rows without one run after all reads. */
  readonly part?: PartName;
  /** Of each event that it writes. */
  readonly bytes?: number;
  readonly listLength?: number;
};

const forApplications = ['library', 'sidecar'] as const;
const interfacesByGroup = {
  manual: forApplications,
  inputs: forApplications,
  lists: forApplications,
  proofs: forApplications,
  commands: ['command'],
  gateways: ['gateway'],
} as const;

type Load = Omit<Row, 'group' | 'interfaces'>;

const describeCallers = (count: number): string => `${count} caller${count === 1 ? '' : 's'}`;
const describeBytes = (bytes: number): string =>
  bytes < 1000 ? `${bytes} B` : `${bytes / 1000} kB`;

const write = (callers: number, bytes = smallBytes): Load => ({
  title: `write, ${describeBytes(bytes)}, ${describeCallers(callers)}`,
  ...{ call: 'write', callers, bytes },
});

const writeList = (callers: number, listLength: number, bytes = smallBytes): Load => ({
  title: `write lists of ${listLength}, ${describeBytes(bytes)}, ${describeCallers(callers)}`,
  ...{ call: 'writeList', callers, bytes, listLength },
});

const reader =
  (name: string, call: CallName) =>
  (part: PartName, callers = 1): Load => ({
    title: `${name}, ${titleOfPart(part)}, ${describeCallers(callers)}`,
    ...{ call, callers, part },
  });

const lookUp = reader('look-up', 'lookUp');
const follow = reader('follow', 'follow');
const readPages = reader('read pages', 'readPages');
const prove = reader('proof', 'prove');
const otherParts = ['short', 'singles', 'thousands', 'large'] as const;

const loadsByGroup: Record<Row['group'], readonly Load[]> = {
  manual: [write(1), write(16), write(256), lookUp('long'), lookUp('long', 16), follow('long')],
  inputs: [
    write(16, largeBytes),
    ...otherParts.map((part) => lookUp(part)),
    ...otherParts.map((part) => follow(part)),
  ],
  lists: [writeList(4, 100), writeList(4, 10, largeBytes), readPages('long')],
  proofs: [prove('long'), prove('large')],
  commands: [
    { ...write(1), title: 'submit, 100 B' },
    { ...write(1, largeBytes), title: 'submit, 100 kB' },
    { ...writeList(1, 1000), title: 'submit --lines, 1000 lines' },
    { title: 'status', call: 'status', callers: 1, part: 'short' },
    { title: 'tail, long chain', call: 'tail', callers: 1, part: 'long' },
    { ...prove('long'), title: 'get proof, long chain' },
    { ...follow('short'), title: 'verify chain, short chain' },
    { ...follow('long'), title: 'verify chain, long chain' },
  ],
  gateways: [
    { ...write(1), title: 'create, 100 B, 1 caller' },
    { ...write(256), title: 'create, 100 B, 256 callers' },
    { ...write(1, largeBytes), title: 'create, 100 kB, 1 caller' },
    { ...lookUp('short'), title: 'get, 100 B, 1 caller' },
    { ...lookUp('short', 16), title: 'get, 100 B, 16 callers' },
  ],
};

export const groupNames = Object.keys(loadsByGroup) as Row['group'][];

const allRows = groupNames.flatMap((group) =>
  loadsByGroup[group].map(
    (load): Row => ({ ...load, group, interfaces: interfacesByGroup[group] }),
  ),
);

const wordsOf = (text: string): string[] => text.split(/[ ,]+/);

/**
 * The rows and interfaces that have all words of one of the selections in their title, group and name. Throws a
 * Failure if a selection matches nothing.
 */
export function selectRows(selections?: readonly string[]): Row[] {
  if (selections === undefined) return allRows;
  const matches = (selection: string, { title, group }: Row, name: InterfaceName): boolean =>
    wordsOf(selection).every((word) => [...wordsOf(title), group, name].includes(word));
  for (const selection of selections) {
    if (!allRows.some((row) => row.interfaces.some((name) => matches(selection, row, name))))
      throw new Failure('usage', `--only ${selection}: no row has all these words.`);
  }
  return allRows.flatMap((row) => {
    const interfaces = row.interfaces.filter((name) =>
      selections.some((selection) => matches(selection, row, name)),
    );
    return interfaces.length > 0 ? { ...row, interfaces } : [];
  });
}

/** The interfaces with which those of the row are compared. An orderer knows no nodes, and etcd no proofs or blocks. */
export const referencesOf = ({ group, call }: Row): InterfaceName[] => [
  ...(group === 'gateways' ? [] : (['orderer'] as const)),
  ...(call === 'prove' || call === 'tail' ? [] : (['etcd'] as const)),
];

/** True if the call reads a whole part of the chain. */
export const readsRange = ({ call }: Row): boolean => call === 'follow' || call === 'readPages';
