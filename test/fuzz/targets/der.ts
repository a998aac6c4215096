/** The creator of an envelope: PEM, DER, X.509, and the search for its chain. */
import { strict as assert } from 'node:assert';
import { signerDetails } from '../../../fabric/grpc/signer-details.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { DerReader, encodeElement } from '../../../ledger/der.ts';
import { MspManager, readMsp } from '../../../ledger/fabric/msp/msp.ts';
import { parseRevocationList } from '../../../ledger/fabric/x509/revocation-list.ts';
import { bytesField, concat, equalBytes, textField } from '../../../ledger/protobuf.ts';
import { richCertificates } from '../../ledger/fabric/msp/rich-certificates.ts';
import { issue, toPem } from '../../support/fabric/certificate-writer.ts';
import { mspConfig, usualNodeOus } from '../../support/fabric/msp-config.ts';
import { mutate, repeated } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Target } from '../target.ts';

// Keys and signatures are new in each run, so that a seed repeats an input only in its shape.
const root = issue({ isCa: true });
const member = issue({ issuer: root, units: ['client'] });
const config = mspConfig({ name: 'Org', roots: [root.pem], nodeOus: usualNodeOus });
const msps = new MspManager([readMsp(nodeCrypto, config, 'v3.0')]);

const signedPartOf = (der: Uint8Array) => new DerReader(der).enter()?.readElement() as Uint8Array;

/** Undefined unless the bytes consist of whole elements. */
function elementsOf(bytes: Uint8Array): Uint8Array[] | undefined {
  const reader = new DerReader(bytes);
  const elements: (Uint8Array | undefined)[] = [];
  do elements.push(reader.readElement());
  while (elements.at(-1) !== undefined && !reader.isEmpty);
  return elements.includes(undefined) ? undefined : (elements as Uint8Array[]);
}

/** Changes or repeats one element at some depth. The lengths around it stay right. */
function changeElement(random: SeededRandom, element: Uint8Array): Uint8Array {
  const tag = element[0] as number;
  const content = new DerReader(element).read(tag) as Uint8Array;
  const inner = elementsOf(content);
  if (inner === undefined) {
    const at = random.below(content.length);
    const run = repeated(random, content.subarray(at, at + 1 + random.below(2)), 16_000);
    const longer = concat([content.subarray(0, at), run, content.subarray(at)]);
    return encodeElement(tag, random.chance(0.6) ? longer : mutate(random, content));
  }
  // Large elements have the most parts.
  const [first, second] = [random.pick(inner), random.pick(inner)];
  const chosen = first.length > second.length ? first : second;
  const changed = random.chance(0.15)
    ? repeated(random, chosen, 16_000)
    : changeElement(random, chosen);
  return encodeElement(tag, ...inner.map((each) => (each === chosen ? changed : each)));
}

export const target: Target = {
  generate(random) {
    const der = changeElement(random, random.pick([member.der, root.der, ...richCertificates]));
    return random.chance(0.2) ? Buffer.from(toPem(der)) : der;
  },
  run(input) {
    const pem = input[0] === 0x30 ? Buffer.from(toPem(input)) : input;
    const creator = concat([textField(1, 'Org'), bytesField(2, pem)]);
    const identity = msps.identity(creator);
    // Like Go's parser, ours ignores elements behind the signature.
    if (identity !== undefined && identity.validate() === undefined)
      assert(
        equalBytes(signedPartOf(identity.certificate), signedPartOf(member.der)),
        'no forgery is valid',
      );
    assert(Object.values(signerDetails(creator)).join('').length <= 1_024, 'the log line is short');
    parseRevocationList(input);
  },
  stepsPerByteMax: 100,
  stepsFixedMax: 20_000,
};
