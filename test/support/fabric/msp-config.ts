/** Encodes the messages of Fabric that define organisations, identities and principals. */
import type { Identity } from '../../../ledger/fabric/msp/msp.ts';
import {
  bytesField,
  concat,
  messageField,
  textField,
  toUtf8,
  uintField,
} from '../../../ledger/protobuf.ts';

type Pem = string | Uint8Array;

export type OuOptions = { readonly name: string; readonly certificate?: Pem };

export type MspOptions = {
  readonly name?: string;
  readonly roots?: readonly Pem[];
  readonly intermediates?: readonly Pem[];
  readonly admins?: readonly Pem[];
  readonly revocationLists?: readonly Pem[];
  readonly units?: readonly OuOptions[];
  readonly hashes?: readonly [signature: string, identity: string];
  readonly tlsRoots?: readonly Pem[];
  readonly tlsIntermediates?: readonly Pem[];
  readonly nodeOus?: {
    readonly enable?: boolean;
    readonly client?: OuOptions;
    readonly peer?: OuOptions;
    readonly admin?: OuOptions;
    readonly orderer?: OuOptions;
  };
};

/** The NodeOUs that `cryptogen` and Fabric's manuals use. */
export const usualNodeOus = {
  enable: true,
  client: { name: 'client' },
  peer: { name: 'peer' },
  admin: { name: 'admin' },
  orderer: { name: 'orderer' },
};

const bytesOf = (pem: Pem): Uint8Array => (typeof pem === 'string' ? toUtf8(pem) : pem);

/** msp.MSPConfig. */
export function mspConfig(options: MspOptions): Uint8Array {
  const list = (field: number, pems: readonly Pem[] = []) =>
    pems.map((pem) => messageField(field, bytesOf(pem)));
  const unit = ({ name, certificate = '' }: OuOptions) =>
    concat([bytesField(1, bytesOf(certificate)), textField(2, name)]);
  const { nodeOus, hashes } = options;
  const role = (field: number, ou?: OuOptions) => (ou ? [messageField(field, unit(ou))] : []);
  const config = concat([
    textField(1, options.name ?? 'Org'),
    ...list(2, options.roots),
    ...list(3, options.intermediates),
    ...list(4, options.admins),
    ...list(5, options.revocationLists),
    ...(options.units ?? []).map((each) => messageField(7, unit(each))),
    ...(hashes ? [messageField(8, textField(1, hashes[0]), textField(2, hashes[1]))] : []),
    ...list(9, options.tlsRoots),
    ...list(10, options.tlsIntermediates),
    ...(nodeOus
      ? [
          messageField(
            11,
            uintField(1, nodeOus.enable === false ? 0 : 1),
            ...role(2, nodeOus.client),
            ...role(3, nodeOus.peer),
            ...role(4, nodeOus.admin),
            ...role(5, nodeOus.orderer),
          ),
        ]
      : []),
  ]);
  return bytesField(2, config);
}

/** msp.SerializedIdentity. */
export function serializedIdentity(mspId: string, pem: Pem): Uint8Array {
  return concat([textField(1, mspId), bytesField(2, bytesOf(pem))]);
}

export const roles = { member: 0, admin: 1, client: 2, peer: 3, orderer: 4 };

/** msp.MSPPrincipal. */
export const principals = {
  role: (mspId: string, role: keyof typeof roles) =>
    bytesField(2, concat([textField(1, mspId), uintField(2, roles[role])])),
  organizationalUnit: (mspId: string, name: string, certifiersId: Uint8Array) =>
    concat([
      uintField(1, 1),
      bytesField(2, concat([textField(1, mspId), textField(2, name), bytesField(3, certifiersId)])),
    ]),
  identity: (identity: Uint8Array) => concat([uintField(1, 2), bytesField(2, identity)]),
  anonymity: (type: number) => concat([uintField(1, 3), bytesField(2, uintField(1, type))]),
  combined: (...parts: readonly Uint8Array[]) =>
    concat([uintField(1, 4), bytesField(2, concat(parts.map((part) => messageField(1, part))))]),
};

/** The roles of an identity. */
export function rolesOf(identity: Identity | undefined): string[] {
  return Object.keys(roles).filter((role) =>
    identity?.satisfies(principals.role(identity.mspId, role as keyof typeof roles)),
  );
}
