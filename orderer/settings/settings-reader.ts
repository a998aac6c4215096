/** Reads each setting from the flags, the environment or `orderer.json`, and rejects unknown ones. */
import { resolve } from 'node:path';
import { closest } from 'fastest-levenshtein';
import { attempt } from '../../base/attempt.ts';
import { locateJsonFault } from '../../base/json-fault.ts';
import { isSection, nonEmptyString, type Parser } from './parsers.ts';

/** What to do if `orderer.json` is lost or damaged. */
export const settingsRemedy =
  'copy it from another orderer, and change id, api.listen and operations.listen';

/** A missing, unknown or invalid setting. The message names the setting and its source. */
export class SettingsError extends Error {
  override readonly name = 'SettingsError';
}

export type ConfigSources = {
  /** The orderer's folder. Relative paths start here. */
  readonly home: string;
  /** Content of `orderer.json`. */
  readonly file: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** By name, without dashes: `{ 'api.listen': '127.0.0.1:8001' }`. */
  readonly flags: Readonly<Record<string, string>>;
  /** True if a version without access control has created the folder. */
  readonly isEarlierFolder?: boolean;
};

export function parseSetting<T>(source: string, parse: Parser<T>, value: unknown): T {
  try {
    return parse(value);
  } catch (error) {
    throw new SettingsError(`${source} ${(error as Error).message}, not ${JSON.stringify(value)}`);
  }
}

/** Runs `action`. An error becomes a SettingsError, with `context` before its message. */
export function inSetting<T>(context: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw new SettingsError(`${context}: ${(error as Error).message}`);
  }
}

/** Reads settings from their sources, and remembers which names exist. */
export function createSettingsReader({ home, file, environment, flags }: ConfigSources) {
  const inFile = new Map(flatten(parseObject(file)));
  const knownNames = new Set<string>();

  function read<T>(name: string, parse: Parser<T>, defaultValue?: unknown): T {
    knownNames.add(name);
    const environmentVariable = environmentVariableOf(name);
    const [value, source] =
      [
        [flags[name], `--${name}`],
        [environment[environmentVariable], environmentVariable],
        [inFile.get(name), `${name} in orderer.json`],
        [defaultValue, name],
      ].find(([found]) => found !== undefined) ?? [];
    if (value === undefined) throw new SettingsError(`${name} is missing in orderer.json`);
    return parseSetting(String(source), parse, value);
  }

  return {
    read,
    path: (name: string, defaultValue: string) =>
      resolve(home, read(name, nonEmptyString, defaultValue)),
    spell: (name: string) => name,

    /** Throws if the file or the flags have unknown names. Unknown environment variables are ignored. */
    rejectUnknown(): void {
      for (const name of [...Object.keys(flags), ...inFile.keys()]) {
        if (knownNames.has(name)) continue;
        throw new SettingsError(
          `unknown setting "${name}"; did you mean "${closest(name, [...knownNames])}"?`,
        );
      }
    },
  };
}

/** `api.signForClients` → `VERBATIM_API_SIGN_FOR_CLIENTS` */
function environmentVariableOf(name: string): string {
  return `VERBATIM_${name.replace('.', '_').replace(/[A-Z]/g, '_$&').toUpperCase()}`;
}

function parseObject(json: string): object {
  const value: unknown = attempt(() => JSON.parse(json));
  if (value === undefined) {
    const fault = `orderer.json is not valid JSON at ${locateJsonFault(json)}`;
    throw new SettingsError(`${fault}: correct it, or ${settingsRemedy}`);
  }
  if (!isSection(value)) throw new SettingsError('orderer.json must be an object');
  return value;
}

/** Settings by their dotted names. Sections have one level. */
export function flatten(settings: object): [string, unknown][] {
  return Object.entries(settings).flatMap(([name, value]): [string, unknown][] =>
    isSection(value)
      ? Object.entries(value).map(([key, inner]) => [`${name}.${key}`, inner])
      : [[name, value]],
  );
}
