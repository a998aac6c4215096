/** The channel settings that keep orderers of earlier versions out of a channel, and the checks for them. */
import type { ClusterJson } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { type VersionGate, versionGates } from '../../orderer/encoding/protocol-versions.ts';

export type LaterSetting = VersionGate['setting'];

const protocolOf = (name: LaterSetting): number =>
  versionGates.find(({ setting }) => setting === name)!.protocolMin;

/** The settings that keep earlier versions out of a channel with these settings, the newest first. */
export const laterSettingsOf = (settings: ChannelSettings): LaterSetting[] =>
  versionGates.flatMap((gate) =>
    settings[gate.setting] === gate.earlierValue ? [] : gate.setting,
  );

/** True if every version that can take part in a channel with these settings knows `setting`. */
export const impliesSupport = (settings: ChannelSettings, setting: LaterSetting): boolean =>
  laterSettingsOf(settings).some((name) => protocolOf(name) >= protocolOf(setting));

/** `hardened` builds on `strictBlocks`, so it switches that setting on, and is switched off with it. */
export function withImpliedSettings<Requested extends Partial<ChannelSettings>>(
  requested: Requested,
): Requested {
  const { hardened, strictBlocks } = requested;
  if (hardened === true && strictBlocks === false)
    throw new Failure('usage', 'hardened=true needs strictBlocks=true.');
  if (hardened === true) return { ...requested, strictBlocks: true };
  return strictBlocks === false ? { ...requested, hardened: false } : requested;
}

/** What an orderer reports about a channel. `self`: its number as a consenter. */
export type VersionReport = { readonly self: number } & {
  readonly [Setting in LaterSetting]?: unknown;
};

/** Earlier versions do not report the setting. */
export const knowsSetting = (report: VersionReport, setting: LaterSetting): boolean =>
  report[setting] !== undefined;

/** Throws a Failure that names the orderers of earlier versions among those that gave these reports. */
export function requireVersions(reports: readonly VersionReport[], setting: LaterSetting): void {
  const earlier = reports
    .filter((report) => !knowsSetting(report, setting))
    .map(({ self }) => self);
  if (earlier.length === 0) return;
  throw new Failure(
    'failed',
    `${setting} needs protocol ${protocolOf(setting)}, and these orderers run an earlier version: ${earlier.join(', ')}. Upgrade them first. Nothing was changed.`,
  );
}

/** The members to which a correct orderer has no connection, or all that report. Their versions are unknown. */
export function findUnconnected(
  reports: readonly ClusterJson[],
  { consenters, faultModel }: ChannelConfig,
): number[] {
  const countReports = (id: number): number =>
    reports.filter(({ members }) => members.some((each) => each.id === id && !each.connected))
      .length;
  return consenters
    .map(({ id }) => id)
    .filter((id) => countReports(id) >= Math.min(faultModel.b + 1, reports.length));
}
