/** The format of log lines: `json`, `logfmt`, or a text with the verbs of `FABRIC_LOGGING_FORMAT`. */
import type { LogLevel } from '../../orderer/observability/log.ts';

type LogRecord = {
  readonly time: Date;
  /** Sequence number. */
  readonly id: number;
  readonly level: LogLevel;
  readonly component: string;
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
};

export type LogFormat = (record: LogRecord) => string;

const defaultFormat =
  '%{time:2006-01-02 15:04:05.000 MST} %{id:04x} %{level:.4s} [%{module}] -> %{message}';
const defaultTimeLayout = '2006-01-02T15:04:05.999Z07:00';

const colors = { debug: 36, info: 34, warn: 33, error: 31 } as const;

/** Elements of Go's time layouts, for times in UTC. */
const timeElements: Readonly<Record<string, (iso: string) => string>> = {
  '2006': (iso) => iso.slice(0, 4),
  '01': (iso) => iso.slice(5, 7),
  '02': (iso) => iso.slice(8, 10),
  '15': (iso) => iso.slice(11, 13),
  '04': (iso) => iso.slice(14, 16),
  '05': (iso) => iso.slice(17, 19),
  '.000000': (iso) => `${iso.slice(19, 23)}000`,
  '.000': (iso) => iso.slice(19, 23),
  '.999': (iso) => iso.slice(19, 23).replace(/\.?0+$/, ''),
  'Z07:00': () => 'Z',
  '-0700': () => '+0000',
  MST: () => 'UTC',
};
const timePattern = /2006|01|02|15|04|05|\.0{6}|\.000|\.999|Z07:00|-0700|MST/g;

/** An empty text selects the default. Throws if an option of `%{color}` is unknown. */
export function createLogFormat(format: string): LogFormat {
  if (format === 'json') return (record) => JSON.stringify(fieldsOf(record));
  if (format === 'logfmt') return (record) => formatPairs(fieldsOf(record));
  const parts = (format || defaultFormat).split(
    /(%\{(?:color|id|level|message|module|shortfunc|time)(?::[^}]*)?\})/,
  );
  const writers = parts.map((part) => createWriter(part));
  return (record) => {
    const details = formatPairs(record.details);
    return `${writers.map((write) => write(record)).join('')}${details && ' '}${details}`;
  };
}

function createWriter(part: string): LogFormat {
  const [, verb, option = ''] = /^%\{(\w+)(?::(.*))?\}$/s.exec(part) ?? [];
  switch (verb) {
    case 'color':
      return createColorWriter(option);
    case 'id':
      return ({ id }) => formatText(id, option);
    case 'level':
      return ({ level }) => formatText(level.toUpperCase(), option);
    case 'message':
      return ({ message }) => formatText(message, option);
    case 'module':
      return ({ component }) => formatText(component, option);
    case 'shortfunc': // There are no names of functions; the last part of the component is near.
      return ({ component }) => formatText(component.split('.').at(-1) ?? '', option);
    case 'time':
      return ({ time }) => formatTime(time, option || defaultTimeLayout);
    default:
      return () => part;
  }
}

function createColorWriter(option: string): LogFormat {
  if (option === 'reset') return () => '\u001b[0m';
  if (option !== '' && option !== 'bold') throw new Error(`invalid color option: ${option}`);
  return ({ level }) => `\u001b[${colors[level]}${option && ';1'}m`;
}

/** Applies a format such as `04x`, `.4s` or `-5s`. */
function formatText(value: string | number, format: string): string {
  const [, left = '', width = '0', , digits, kind] =
    /^(-?)(\d*)(\.(\d+))?([sdx])$/.exec(format) ?? [];
  const text = typeof value === 'number' && kind === 'x' ? value.toString(16) : String(value);
  const cut = digits === undefined ? text : text.slice(0, Number(digits));
  const columns = Math.min(Number(width), 100);
  return left ? cut.padEnd(columns) : cut.padStart(columns, width.startsWith('0') ? '0' : ' ');
}

function formatTime(time: Date, layout: string): string {
  const iso = time.toISOString();
  return layout.replace(timePattern, (element) => timeElements[element]?.(iso) ?? element);
}

function fieldsOf({ time, level, component, message, details }: LogRecord) {
  return { level, ts: time.getTime() / 1_000, name: component, msg: message, ...details };
}

function formatPairs(fields: Readonly<Record<string, unknown>>): string {
  const defined = Object.entries(fields).filter(([, value]) => value !== undefined);
  const pairs = defined.map(([name, value]) => {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    return `${name}=${/^[^\s"=]+$/.test(text) ? text : JSON.stringify(text)}`;
  });
  return pairs.join(' ');
}
