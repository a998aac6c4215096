/** Authorities that may only issue certificates for some names. */
import {
  extensions,
  issue,
  objectIdentifier,
} from '../../../../support/fabric/certificate-writer.ts';
import { type IdentityCase, type MspCase, usual } from './case.ts';

type Name = readonly [tag: number, value: string | Uint8Array];

const mail = 1;
const host = 2;
const uri = 6;
const address = 7;

/** Each list of names is one member of the authority; `!` at the start of the title: refused. */
function constrained(
  title: string,
  permitted: readonly Name[],
  excluded: readonly Name[],
  members: Readonly<Record<string, readonly Name[]>>,
): MspCase {
  const ca = issue({ isCa: true, extensions: [extensions.nameConstraints(permitted, excluded)] });
  return {
    title,
    options: { ...usual, roots: [ca.pem] },
    identities: Object.entries(members).map(([member, names]) => ({
      title: member,
      pem: issue({
        issuer: ca,
        units: ['client'],
        commonName: 'a client',
        extensions: names.length > 0 ? [extensions.alternativeNames(...names)] : [],
      }).pem,
      ...(member.startsWith('!') ? { isRefused: true as const } : {}),
    })),
  };
}

const ip = (...bytes: readonly number[]) => Uint8Array.from(bytes);

export const constraintCases: readonly MspCase[] = [
  constrained('hosts of one domain', [[host, 'example.com']], [], {
    'no names': [],
    'the domain': [[host, 'example.com']],
    'a host of it': [[host, 'a.b.Example.COM']],
    'a wildcard': [[host, '*.example.com']],
    '! a host that ends alike': [[host, 'anexample.com']],
    '! a host of it and another': [
      [host, 'a.example.com'],
      [host, 'example.org'],
    ],
    '! a malformed host': [[host, 'a..example.com']],
    'a mail address': [[mail, 'a@example.org']],
    'an IP address': [[address, ip(10, 0, 0, 1)]],
  }),
  constrained('hosts below one domain', [[host, '.example.com']], [], {
    '! the domain': [[host, 'example.com']],
    'a host of it': [[host, 'a.example.com']],
  }),
  constrained('excluded hosts', [], [[host, 'secret.example.com']], {
    'the domain above': [[host, 'example.com']],
    '! the host': [[host, 'secret.example.com']],
    '! a host below': [[host, 'a.secret.example.com']],
    '! a wildcard for it': [[host, '*.example.com']],
    'a wildcard above': [[host, '*.com']],
  }),
  constrained('addresses of a network', [[address, ip(10, 1, 0, 0, 255, 255, 0, 0)]], [], {
    'an address in it': [[address, ip(10, 1, 2, 3)]],
    '! an address outside': [[address, ip(10, 2, 2, 3)]],
    '! an IPv6 address': [[address, new Uint8Array(16)]],
    'a host': [[host, 'example.org']],
  }),
  constrained(
    'mail addresses',
    [
      [mail, 'example.com'],
      [mail, 'ann@example.org'],
    ],
    [[mail, 'bob@example.com']],
    {
      'an address of the domain': [[mail, 'ann@Example.com']],
      'an address with quotes': [[mail, '"a b"@example.com']],
      'the one address': [[mail, 'ann@example.org']],
      '! the excluded address': [[mail, 'bob@example.com']],
      '! another address of the other domain': [[mail, 'Ann@example.org']],
      '! a host of the domain': [[mail, 'ann@a.example.org']],
      '! no address': [[mail, 'example.com']],
      '! two dots': [[mail, 'a..b@example.com']],
    },
  ),
  constrained('URIs', [[uri, '.example.com']], [[uri, 'bad.example.com']], {
    'a host of the domain': [[uri, 'https://a.example.com/path?x#y']],
    'a port': [[uri, 'https://a.example.com:8000']],
    'a user': [[uri, 'spiffe://user@a.example.com/x']],
    '! the domain': [[uri, 'https://example.com']],
    '! the excluded host': [[uri, 'https://bad.example.com']],
    '! no host': [[uri, 'urn:isbn:1']],
    '! an IP address': [[uri, 'https://10.0.0.1/']],
    '! an IPv6 address': [[uri, 'https://[::1]/']],
  }),
  {
    ...(() => {
      const ca = issue({
        isCa: true,
        extensions: [extensions.nameConstraints([[host, 'example.com']])],
      });
      const member = (commonName: string) =>
        issue({ issuer: ca, units: ['client'], commonName }).pem;
      return {
        title: 'a common name',
        options: { ...usual, roots: [ca.pem] },
        identities: [
          { title: 'no host', pem: member('a client') },
          { title: 'a host', pem: member('a.example.com'), isRefused: true as const },
          {
            title: 'a host with a wildcard',
            pem: member('*.example.com'),
            isRefused: true as const,
          },
        ],
      };
    })(),
  },
];

export const alternativeNameCases: readonly MspCase[] = [
  (() => {
    const ca = issue({ isCa: true });
    const member = (title: string, ...names: readonly Name[]): IdentityCase => ({
      title,
      pem: issue({
        issuer: ca,
        units: ['client'],
        extensions: [extensions.alternativeNames(...names)],
      }).pem,
      ...(title.startsWith('!') ? { isRefused: true } : {}),
    });
    return {
      title: 'alternative names',
      options: { ...usual, roots: [ca.pem] },
      identities: [
        member('hosts', [host, 'a'], [host, '']),
        member('! a host that is not ASCII', [host, 'ä']),
        member('! an IP address of three bytes', [address, ip(1, 2, 3)]),
        member('! a URI without a scheme', [uri, ':a']),
        member('! a URI with a space in its host', [uri, 'a://b c/']),
        member('! a URI with a wrong escape', [uri, 'a://b/%zz']),
        member('! a URI with a wrong port', [uri, 'a://b:x/']),
        member('! a URI whose host ends with a dot', [uri, 'a://b./']),
        member('a URI with two ports', [uri, 'a://b:1:2/']),
        member('a relative URI', [uri, 'a/b:c']),
        member('! a URI with a colon in its first part', [uri, 'a%:b/c']),
        member('another kind', [8, objectIdentifier('1.2.3').subarray(2)]),
      ],
    };
  })(),
];
