/** What the probe in an orderer records, and the file in which it passes that to the benchmark. */
import { join } from 'node:path';

/** In the order of a transaction's way. A message counts as sent when the transport begins to flush it. */
export const eventKinds = [
  'request read',
  'sealed',
  'batch sent',
  'batch received',
  'proposal sent',
  'proposal received',
  'write begun',
  'write done',
  'vote sent',
  'decided',
  'assembled',
  'signed',
  'signature sent',
  'certified',
  'answer written',
] as const;
export type EventKind = (typeof eventKinds)[number];

export type Event = {
  readonly kind: EventKind;
  /** On the clock of `nowMicros`. */
  readonly micros: number;
  /** CPU time of the orderer since its start, without that of the probe. */
  readonly cpuMicros: number;
};

/** The monotonic clock that all processes of a machine share. */
export const nowMicros = (): number => Number(process.hrtime.bigint()) / 1000;

/** Names the folder for the files of events. The probe does nothing without it. */
export const folderVariable = 'BENCH_TIMELINE_FOLDER';

/** Has the newest events of that process as JSON, oldest first. */
export const eventsFile = (folder: string, pid: number): string => join(folder, `${pid}.events`);
