/** What commands say about a channel that lacks one of the settings on which the promises depend. */

/** How the settings are switched on in a REST network. `channel`: a further channel. */
export const restRemedy = (channel?: string): string =>
  `\`verbatim network settings${channel ? ` --channel ${channel}` : ''} hardened=true\``;

/** A setting is absent if the orderer runs a version that does not know it. */
export type Settings = {
  readonly strictBlocks?: boolean | undefined;
  readonly hardened?: boolean | undefined;
};

/** For a channel that is not hardened. That setting includes `strictBlocks`. */
export const describeRisk = ({ strictBlocks }: Settings): string =>
  strictBlocks
    ? 'The channel lacks the setting hardened. So a faulty orderer can hinder a chain restart, or the recovery of another orderer after pruning.'
    : 'The channel lacks the setting strictBlocks, and so is not hardened. A faulty orderer can have an old transaction ordered again, or pass off blocks of another chain with the same keys and name.';
