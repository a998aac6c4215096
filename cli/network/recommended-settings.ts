/** What commands say about a channel that lacks one of the settings on which the promises depend. */

/** How the settings are switched on in a REST network. `channel`: a further channel. */
export const restRemedy = (channel?: string): string =>
  `\`verbatim network settings${channel ? ` --channel ${channel}` : ''} hardened=true\``;

export const fabricRemedy = '`verbatim fabric orderer hardened true`';

/** A setting is absent if the orderer runs a version that does not know it. */
type Settings = {
  readonly strictBlocks?: boolean | undefined;
  readonly hardened?: boolean | undefined;
};

/** For a channel that is not hardened. The remedy switches `strictBlocks` on, too. */
export function describeMissingSettings({ strictBlocks }: Settings, remedy: string): string {
  const risk = strictBlocks
    ? 'The channel lacks the setting hardened. So a faulty orderer can hinder a chain restart, or the recovery of another orderer after pruning.'
    : 'The channel lacks the setting strictBlocks, and so is not hardened. A faulty orderer can have an old transaction ordered again, or pass off blocks of another chain with the same keys and name.';
  return `${risk} When all orderers are upgraded and running, switch it on with ${remedy}.`;
}

/** `height` is absent if the orderer did not respond. */
type Report = Settings & { readonly id?: number; readonly height?: number | string | undefined };

/** A sentence if one of the highest orderers lacks a setting. A lower one may have an earlier config. */
export function missingSettingNotes(reports: readonly Report[], remedy: string): string[] {
  const responses = reports.filter(({ height }) => height !== undefined);
  const highest = Math.max(...responses.map(({ height }) => Number(height)));
  const lacking = responses.find(
    ({ height, hardened }) => Number(height) === highest && hardened !== true,
  );
  return lacking ? [describeMissingSettings(lacking, remedy)] : [];
}
