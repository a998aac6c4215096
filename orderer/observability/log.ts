/**
 * The log: entries with stable member names, limited in their rate. It contains no secrets and no
 * payload. The default format is one JSON object per line; `fabric/operations/log.ts` has Fabric's.
 */
import { escapeTexts } from '../../base/terminal-text.ts';

export type LogLevel = 'error' | 'warn' | 'info' | 'debug';
export type LogEntry = { readonly level: LogLevel; readonly message: string } & Readonly<
  Record<string, unknown>
>;

/** `reason` is one of few constant texts: lines are limited in number by message and reason. */
export type DebugLog = (
  message: string,
  details: { readonly reason: string } & Readonly<Record<string, unknown>>,
) => void;

/**
 * `debug` is undefined unless the level is debug. With `log.debug?.(…)` the arguments are then not
 * even evaluated.
 */
export type Log = ((entry: LogEntry) => void) & { readonly debug?: DebugLog | undefined };

const levels: readonly LogLevel[] = ['error', 'warn', 'info', 'debug'];
/** Limit per message and reason. Suppressed lines are counted in `leftOut` of the next one. */
const linesPerSecond = 10;
/** Messages and reasons that are counted separately. All further ones share one limit. */
const ratesMax = 1000;

type LogOptions = {
  /** The filter. Its answers may change while the log is in use. */
  readonly isEnabled: (level: LogLevel) => boolean;
  /** Called for each entry before it is filtered. */
  readonly onEntry?: (level: LogLevel) => void;
  /** The formatter. */
  readonly write: (entry: LogEntry, time: Date) => void;
  readonly clock?: (() => number) | undefined;
};

/** Writes entries of this level and more severe ones. */
export function jsonLog(level: LogLevel, write: (line: string) => void, clock = Date.now): Log {
  const enabledLevels = levels.slice(0, levels.indexOf(level) + 1);
  return createLog({
    isEnabled: (each) => enabledLevels.includes(each),
    write: (entry, time) => write(`${JSON.stringify({ time, ...entry })}\n`),
    clock,
  });
}

/** The rate limit protects the disk. */
export function createLog({ isEnabled, onEntry, write, clock = Date.now }: LogOptions): Log {
  const rates = new Map<string, { second: number; lines: number; suppressed: number }>();
  const log = (entry: LogEntry): void => {
    onEntry?.(entry.level);
    if (!isEnabled(entry.level)) return;
    const time = clock();
    const second = Math.floor(time / 1000);
    const messageKey = `${entry.level} ${entry.message} ${entry['what'] ?? entry['reason'] ?? ''}`;
    const rateKey = rates.has(messageKey) || rates.size < ratesMax ? messageKey : '';
    const state = rates.get(rateKey) ?? { second, lines: 0, suppressed: 0 };
    rates.set(rateKey, state);
    if (state.second !== second) Object.assign(state, { second, lines: 0 });
    if (state.lines++ >= linesPerSecond) {
      state.suppressed++;
      return;
    }
    const leftOut = state.suppressed;
    state.suppressed = 0;
    // Any entry may quote a client, another orderer or a file.
    write(escapeTexts(leftOut > 0 ? { ...entry, leftOut } : entry), new Date(time));
  };
  const debug: DebugLog = (message, details) => log({ level: 'debug', message, ...details });
  return Object.defineProperty(log, 'debug', {
    get: () => (isEnabled('debug') ? debug : undefined),
  });
}
