/** Principals (msp.MSPPrincipal): what a policy requires of a signer. */

/** msp.MSPPrincipal.Classification */
export const principalKinds = {
  role: 0,
  organizationalUnit: 1,
  identity: 2,
  anonymity: 3,
  combined: 4,
};

/** msp.MSPRole.MSPRoleType, by its value. */
export const mspRoles = ['member', 'admin', 'client', 'peer', 'orderer'] as const;
