/**
 * The levels of the log, by component: `FABRIC_LOGGING_SPEC` and `/logspec`. Example:
 * `orderer.common,comm.grpc=debug:warning`.
 */
import type { LogLevel } from '../../orderer/observability/log.ts';

/** Levels of Fabric, with the least severe ones of this log that they enable. In the order of severity. */
const levelNames = {
  payload: 'debug',
  debug: 'debug',
  info: 'info',
  notice: 'info',
  warning: 'warn',
  warn: 'warn',
  error: 'error',
  critical: 'error',
  dpanic: 'dpanic',
  panic: 'panic',
  fatal: 'fatal',
} as const;
type SpecLevel = (typeof levelNames)[keyof typeof levelNames];

const severities = [...new Set(Object.values(levelNames))];
/** The name of a component. A full stop at the end excludes the components below it. */
const componentPattern = /^[\w#:-]+(\.[\w#:-]+)*\.?$/;
const specLengthMax = 10_000;

export class LogLevels {
  #default: SpecLevel = 'info';
  #levels: ReadonlyMap<string, SpecLevel> = new Map();

  /** Throws an Error in Fabric's words and changes nothing if the specification is invalid. */
  activate(spec: string): void {
    const refuse = (why: string): Error =>
      new Error(`invalid logging specification '${spec.slice(0, 200)}': ${why}`);
    if (spec.length > specLengthMax) throw refuse('too long');
    let defaultLevel: SpecLevel = 'info';
    const levels = new Map<string, SpecLevel>();
    for (const segment of spec.split(':')) {
      const [first = '', second, ...more] = segment.split('=');
      const level = parseLevel(second ?? first);
      if (more.length === 0 && second !== undefined && first === '')
        throw refuse(`no logger specified in segment '${segment}'`);
      if (more.length > 0 || (segment !== '' && level === undefined))
        throw refuse(`bad segment '${segment}'`);
      if (second === undefined) {
        defaultLevel = level ?? 'info';
        continue;
      }
      for (const component of first.split(',')) {
        if (!componentPattern.test(component)) throw refuse(`bad logger name '${component}'`);
        levels.set(component, level ?? 'info');
      }
    }
    this.#default = defaultLevel;
    this.#levels = levels;
  }

  /** The specification in force, in a normal form. */
  get spec(): string {
    const levels = [...this.#levels].map(([component, level]) => `${component}=${level}`);
    return [...levels.sort(), this.#default].join(':');
  }

  isEnabled(component: string, level: LogLevel): boolean {
    return severities.indexOf(level) >= severities.indexOf(this.#levelOf(component));
  }

  /** The level of the component itself, or of the nearest one above it. */
  #levelOf(component: string): SpecLevel {
    const exact = this.#levels.get(`${component}.`);
    if (exact !== undefined) return exact;
    for (let name = component; ; name = name.slice(0, name.lastIndexOf('.'))) {
      const level = this.#levels.get(name);
      if (level !== undefined) return level;
      if (!name.includes('.')) return this.#default;
    }
  }
}

/** Names are in lower case or in upper case. */
function parseLevel(name: string): SpecLevel | undefined {
  const lowerCase = name.toLowerCase();
  const isKnown =
    Object.hasOwn(levelNames, lowerCase) && [lowerCase, lowerCase.toUpperCase()].includes(name);
  return isKnown ? levelNames[lowerCase as keyof typeof levelNames] : undefined;
}
