/** Authorities that require certificate policies. */
import { encodeElement, tags } from '../../../../../ledger/der.ts';
import {
  extension,
  issue,
  objectIdentifier,
} from '../../../../support/fabric/certificate-writer.ts';
import { type MspCase, root, usual } from './case.ts';

const sequence = (...parts: readonly Uint8Array[]) => encodeElement(tags.sequence, ...parts);
const policies = (...ids: readonly string[]) =>
  extension('2.5.29.32', sequence(...ids.map((id) => sequence(objectIdentifier(id)))));
const mapping = (issuer: string, subject: string) =>
  extension('2.5.29.33', sequence(sequence(objectIdentifier(issuer), objectIdentifier(subject))));
/** requireExplicitPolicy and inhibitPolicyMapping. */
const constraints = (explicit: number, mappings?: number) =>
  extension(
    '2.5.29.36',
    sequence(
      encodeElement(0x80, Uint8Array.of(explicit)),
      ...(mappings === undefined ? [] : [encodeElement(0x81, Uint8Array.of(mappings))]),
    ),
    true,
  );
const inhibitAny = extension('2.5.29.54', encodeElement(tags.integer, Uint8Array.of(0)), true);

const any = '2.5.29.32.0';
const [gold, silver, bronze] = ['1.2.3.1', '1.2.3.2', '1.2.3.3'];

/** Members with policies; `!` at the start of the title: refused. */
function policyCase(
  title: string,
  authority: readonly Uint8Array[],
  members: Readonly<Record<string, readonly Uint8Array[]>>,
): MspCase {
  const ca = issue({ isCa: true, issuer: root, extensions: authority });
  return {
    title,
    options: { ...usual, intermediates: [ca.pem] },
    identities: Object.entries(members).map(([member, extensions]) => ({
      title: member,
      pem: issue({ issuer: ca, units: ['client'], extensions }).pem,
      ...(member.startsWith('!') ? { isRefused: true as const } : {}),
    })),
  };
}

export const policyCases: readonly MspCase[] = [
  policyCase('no policy is required', [policies(gold)], {
    none: [],
    another: [policies(silver)],
    'a mapping in a member': [mapping(any, gold)],
  }),
  policyCase('a policy is required', [policies(gold), constraints(0)], {
    'the policy': [policies(silver, gold)],
    'any policy': [policies(any)],
    '! none': [],
    '! another': [policies(silver)],
  }),
  policyCase('any policy of the authority', [policies(any), constraints(0)], {
    'a policy': [policies(silver)],
    '! none': [],
  }),
  policyCase('any policy is inhibited', [policies(gold), constraints(0), inhibitAny], {
    'the policy': [policies(gold)],
    '! any policy': [policies(any)],
  }),
  policyCase('a policy is mapped', [policies(gold), mapping(gold, silver), constraints(0)], {
    'the new policy': [policies(silver)],
    '! the old policy': [policies(gold)],
  }),
  policyCase('any policy is mapped', [policies(any), mapping(bronze, silver), constraints(0)], {
    'the new policy': [policies(silver)],
    'another policy': [policies(gold)],
  }),
  {
    title: 'a policy is mapped to any',
    options: {
      ...usual,
      intermediates: [
        issue({ isCa: true, issuer: root, extensions: [policies(gold), mapping(gold, any)] }).pem,
      ],
    },
  },
  policyCase('a policy is required of the member itself', [policies(gold), constraints(1)], {
    '! none': [],
    'the policy': [policies(gold)],
  }),
  policyCase('a policy is required later', [policies(gold), constraints(2)], { none: [] }),
  {
    title: 'malformed policies',
    options: {
      ...usual,
      roots: [
        issue({ isCa: true, extensions: [extension('2.5.29.32', Uint8Array.of(0x30, 2, 0x30, 4))] })
          .pem,
      ],
    },
    error: 'x509: invalid certificate policies',
  },
];
