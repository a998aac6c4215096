/** Finds settings under which orderers cannot work, but which earlier versions accepted. */
import type { ChannelSettings } from './settings.ts';

const rules: readonly (readonly [isSafe: (settings: ChannelSettings) => boolean, rule: string])[] =
  [
    // The state of a channel has one bit for each number of the window, in whole bytes.
    [({ window }) => window >= 8, 'window must be at least 8'],
  ];

/** The first rule that `next` breaks. A rule that `current` already breaks does not count. */
export function findSettingsHazard(
  next: ChannelSettings,
  current?: ChannelSettings,
): string | undefined {
  const broken = rules.find(
    ([isSafe]) => !isSafe(next) && (current === undefined || isSafe(current)),
  );
  return broken && `channel settings: ${broken[1]}`;
}
