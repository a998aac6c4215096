/** An organisation, and the verdicts of Fabric v3.1.5 on it and on its members. */
import type { MspLevel } from '../../../../../ledger/fabric/msp/msp.ts';
import { issue } from '../../../../support/fabric/certificate-writer.ts';
import { type MspOptions, usualNodeOus } from '../../../../support/fabric/msp-config.ts';

export type MspCase = {
  readonly title: string;
  readonly options: MspOptions;
  readonly level?: MspLevel;
  /** Why the config is invalid. */
  readonly error?: string;
  readonly identities?: readonly IdentityCase[];
  readonly principals?: readonly PrincipalCase[];
};

export type IdentityCase = {
  readonly title: string;
  readonly pem: string;
  /** Why the identity is invalid. Without this and `isRefused` it is valid. */
  readonly error?: string;
  /** True if the certificate cannot be one of the organisation. */
  readonly isRefused?: true;
  /** All its roles, if it matters. */
  readonly roles?: readonly string[];
};

export type PrincipalCase = {
  readonly title: string;
  readonly principal: Uint8Array;
  /** Titles of the identities that satisfy it. */
  readonly satisfiedBy: readonly string[];
};

export const root = issue({ isCa: true, commonName: 'root' });
export const otherRoot = issue({ isCa: true, commonName: 'other root' });
export const intermediate = issue({ isCa: true, commonName: 'intermediate', issuer: root });
export const otherIntermediate = issue({
  isCa: true,
  commonName: 'other intermediate',
  issuer: otherRoot,
});
export const lowest = issue({ isCa: true, commonName: 'lowest', issuer: intermediate });

/** An organisation as most are. */
export const usual: MspOptions = { roots: [root.pem], nodeOus: usualNodeOus };

export const client = issue({ issuer: root, units: ['client'] });
export const peer = issue({ issuer: root, units: ['peer'] });
export const admin = issue({ issuer: root, units: ['admin'] });
export const orderer = issue({ issuer: root, units: ['orderer'] });

export const unknownAuthority = 'x509: certificate signed by unknown authority';
export const noChain = 'could not obtain certification chain: ';
