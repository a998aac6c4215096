import t from 'tap';
import { blockValidationPolicy } from '../../../ledger/fabric/block-validation.ts';
import type { ConfigGroup } from '../../../ledger/fabric/config-tree.ts';
import { concat, textField } from '../../../ledger/protobuf.ts';
import {
  bftOptions,
  changed,
  channelName,
  consensusType,
  consenter,
  consenters,
  ordererOrg,
  policy,
  type TestConsenter,
  value,
} from './test-channel.ts';
import { bft, propose, withConsenters } from './test-consensus.ts';

const prefix = `error applying config update to existing channel '${channelName}': `;

t.test('BFT: consenters are added, removed and replaced with their policy', async (t) => {
  const fifth = consenter(ordererOrg, 5);
  const [first, second, third, fourth] = consenters as [
    TestConsenter,
    TestConsenter,
    TestConsenter,
    TestConsenter,
  ];
  for (const list of [
    [...consenters, fifth],
    [first, second, third],
    [first, second, third, fifth],
    [fourth, third, second, first],
  ]) {
    const result = propose(bft, withConsenters(bft, list));
    t.equal(result.kind, 'update');
    if (result.kind === 'update') {
      t.same(
        result.next.consenters,
        list.map(({ entry }) => entry),
      );
    }
  }
});

t.test('BFT: the error names the entry of BlockValidation that differs', async (t) => {
  const fifth = consenter(ordererOrg, 5);
  const expected = 'block validation policy should be a signature policy: type:1 value:"';
  const rule = '; it must list the certificates of all consenters, in the order of Orderers: ';
  const refused = (after: ConfigGroup, end: string) => {
    const result = propose(bft, after);
    t.match(result, { kind: 'rejected', status: 503 });
    if (result.kind === 'update') return;
    t.equal(result.why.slice(0, expected.length), expected);
    t.equal(result.why.slice(-end.length), end);
  };
  refused(
    withConsenters(bft, [...consenters, fifth], consenters),
    `${rule}it lists 4, and there are 5 consenters`,
  );
  const replaced = [...consenters.slice(0, 1), fifth, ...consenters.slice(2)];
  refused(
    withConsenters(bft, replaced, consenters),
    `${rule}entry 2 differs from consenter 5 (orderer5.example.com:7050)`,
  );
  const { type, value: bytes } = blockValidationPolicy(consenters.map(({ entry }) => entry));
  const weaker = Uint8Array.from(bytes);
  weaker[5] = 2;
  refused(
    changed(bft, 'Orderer/policies/BlockValidation', policy({ type, value: weaker })),
    '; it lists the right certificates, and must require a quorum of them',
  );
});

t.test('BFT: configs with which Fabric cannot continue are refused', async (t) => {
  const [first, second, third, fourth] = consenters.map(({ entry }) => entry) as [
    TestConsenter['entry'],
    TestConsenter['entry'],
    TestConsenter['entry'],
    TestConsenter['entry'],
  ];
  const list = (...entries: readonly TestConsenter['entry'][]) =>
    withConsenters(
      bft,
      entries.map((entry) => ({ entry }) as TestConsenter),
    );
  const options = (bytes: Uint8Array) =>
    changed(bft, 'Orderer/values/ConsensusType', value(consensusType('BFT', bytes)));
  const optionsWithout = (number: number, field: Uint8Array) => {
    // The last of two fields would count in Fabric; here, the first is removed.
    const fields = splitFields(bftOptions).filter(([found]) => found !== number);
    return options(concat([...fields.map(([, bytes]) => bytes), field]));
  };
  for (const [after, status, why] of [
    [list(), 400, `${prefix}Orderers lists no consenters`],
    [
      list(first, second, third, { ...fourth, id: 0 }),
      400,
      `${prefix}nodes contains node id 0 which is not permitted, nodes: [1 2 3 0]`,
    ],
    [
      list(first, second, third, { ...fourth, id: 3 }),
      400,
      `${prefix}nodes contains duplicate IDs, nodes: [1 2 3 3]`,
    ],
    [
      list(first, second, third, { ...fourth, mspId: 'Org9MSP' }),
      400,
      `${prefix}no MSP found for MSP with ID of Org9MSP, which consenter 4 has`,
    ],
    [
      list(first, second, third, { ...fourth, identity: 'x' }),
      400,
      `${prefix}invalid identity of consenter 4: it is no certificate in PEM`,
    ],
    [
      list(first, second, third, { ...fourth, serverTlsCertificate: '' }),
      400,
      `${prefix}invalid server TLS certificate of consenter 4: it is no certificate in PEM`,
    ],
    [
      options(Uint8Array.of(0xff)),
      503,
      'invalid options encoded in consensus metadata: proto: cannot parse invalid wire-format data',
    ],
    [
      options(concat([bftOptions, Uint8Array.of(0x88, 1, 2)])),
      503,
      'leader rotation must be turned off for this version or be unspecified',
    ],
    [
      optionsWithout(7, textField(7, '1s')),
      400,
      `${prefix}config validation failed: RequestForwardTimeout is bigger than RequestComplainTimeout`,
    ],
    [
      optionsWithout(7, textField(7, 'soon')),
      400,
      `${prefix}bad config metadata option RequestComplainTimeout: time: invalid duration "soon"`,
    ],
    [
      optionsWithout(13, new Uint8Array()),
      400,
      `${prefix}config validation failed: LeaderHeartbeatCount should be greater than zero`,
    ],
  ] as const) {
    const result = propose(bft, after);
    t.same(result, { kind: 'rejected', status, why });
  }
  // Options that were invalid before do not prevent other changes.
  const invalid = options(new Uint8Array());
  const after = changed(invalid, 'values/Consortium', value(textField(1, 'c')));
  t.equal(propose(invalid, after).kind, 'update');
});

/** The fields of a message with numbers below 16. */
function splitFields(message: Uint8Array): (readonly [number, Uint8Array])[] {
  const fields: (readonly [number, Uint8Array])[] = [];
  for (let at = 0; at < message.length;) {
    const tag = message[at] as number;
    let end = at + 1;
    if ((tag & 7) === 2) end += 1 + (message[end] as number);
    else while ((message[end++] as number) >= 128);
    fields.push([tag >> 3, message.subarray(at, end)]);
    at = end;
  }
  return fields;
}
