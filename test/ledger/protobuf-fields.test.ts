import protos from '@hyperledger/fabric-protos';
import t from 'tap';
import { proto } from '../../ledger/protobuf-fields.ts';
import { layouts } from '../../ledger/protobuf-layouts.ts';
import { fieldsOf, type MessageName } from '../../ledger/protobuf-messages.ts';
import { sources } from '../support/sources.ts';

type Generated = { readonly prototype: Record<string, unknown> };

const { common, msp, orderer, peer, ledger } = protos;
const packages = [common, msp, orderer, peer, ledger.rwset, ledger.rwset.kvrwset];
/** Messages whose names are not unique among Fabric's packages. */
const renamed = {
  NOutOf: common.SignaturePolicy.NOutOf,
  DeliverResponse: orderer.DeliverResponse,
  RaftMetadata: orderer.etcdraft.ConfigMetadata,
  RaftConsenter: orderer.etcdraft.Consenter,
  RaftOptions: orderer.etcdraft.Options,
  BftOptions: orderer.smartbft.Options,
};
const notFabric =
  /^(MapEntry|Timestamp|HealthCheck.*|Consenter(Metadata|Additions)|Restart.*|Counter|Addresses|Spares?|Members?|ListedChannel|(Signed)?Card|(Channel)?Terms|TermsPart|Agreed|Seat)$/;

/** The generated getter of a field passes the field's number to the protobuf runtime. */
function generatedNumber(message: string, field: string): number {
  const owner = [renamed, ...packages].find((each) => message in each) ?? {};
  const { prototype } = Reflect.get(owner, message) as Generated;
  const getter = new RegExp(
    `^get${field.replace('TlsCertificate', 'TlsCert')}(List|Map|[$])?$`,
    'i',
  );
  const name = Object.keys(prototype).find((each) => getter.test(each)) ?? '';
  return Number(/\(this, (?:[\w.]+, )??(\d+)/.exec(String(prototype[name]))?.[1]);
}

const layoutNumbers = (Object.keys(layouts) as MessageName[]).map((name) => {
  const numbers = fieldsOf(name).map(([field, { number }]) => [field, number] as const);
  return [name, Object.fromEntries(numbers)] as const;
});

t.test('protobuf fields: those of a layout are in ascending order', async (t) => {
  for (const [message, fields] of layoutNumbers) {
    const numbers = Object.values(fields);
    t.strictSame(
      numbers,
      [...new Set(numbers)].sort((a, b) => a - b),
      message,
    );
  }
});

t.test('protobuf fields: names and numbers are those of @hyperledger/fabric-protos', async (t) => {
  for (const [message, fields] of [...Object.entries(proto), ...layoutNumbers]) {
    if (notFabric.test(message)) continue;
    const expected = Object.keys(fields).map((field) => [field, generatedNumber(message, field)]);
    t.strictSame(fields, Object.fromEntries(expected), message);
  }
});

t.test('protobuf fields: no source file names a field by a bare number', async (t) => {
  const bareNumbers = [
    /\b((uint|bytes|text|message)Field|fieldParts)\(\s*\d/,
    /\b(get(Bytes|RepeatedBytes|Message|Uint)|descend)\((?:[^()]|\([^()]*\))*,\s*\d+,?\s*\)/,
    /\.(uint|uint32|int32|bytes|message|items|texts?|repeated)\(\d/,
    /\b(reader|response|fields)\.number [!=]== [1-9]/i,
  ];
  const found = sources(['api', 'bench', 'cli', 'coordination', 'fabric', 'ledger', 'orderer'])
    .filter(({ text }) => bareNumbers.some((pattern) => pattern.test(text)))
    .map(({ path }) => path);
  t.strictSame(found, []);
});
