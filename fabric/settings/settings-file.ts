/**
 * Reads values of `orderer.yaml` as Fabric does. The environment variable `ORDERER_SECTION_KEY`
 * overrides `Section.Key`, names ignore case, and an empty value or 0 means the default.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseDuration } from '../../ledger/fabric/duration.ts';
import { isSection, type Parser, type Section } from '../../orderer/settings/parsers.ts';
import { inSetting, parseSetting, SettingsError } from '../../orderer/settings/settings-reader.ts';
import { readYaml } from './yaml-file.ts';

const fileNames = ['orderer.yaml', 'orderer.yml'];

export type Environment = Readonly<Record<string, string | undefined>>;
export type Address = {
  /** Empty: all addresses of the machine. */
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
};

/** A setting that is not empty. `source` names it in errors. */
type Value = { readonly value: unknown; readonly source: string };

type Parse<T> = (value: unknown) => T | undefined;

const units: Readonly<Record<string, number>> = { k: 1_024, m: 1_024 ** 2, g: 1_024 ** 3 };
const trueTexts = ['1', 't', 'T', 'TRUE', 'true', 'True'];
const falseTexts = ['0', 'f', 'F', 'FALSE', 'false', 'False'];

/** Keys whose relative paths begin at the working folder in Fabric. */
const workingFolderKeys = /^(Admin|Operations|General\.BCCSP|General\.Cluster\.Server)/;

/** The first `orderer.yaml` in these folders. */
export function findSettingsFile(folders: readonly string[]): string {
  const files = folders.flatMap((folder) => fileNames.map((name) => resolve(folder, name)));
  const found = files.find(existsSync);
  if (found !== undefined) return found;
  const places = folders.map((folder) => resolve(folder)).join(', ');
  throw new SettingsError(
    `orderer.yaml was not found in ${places}. Set FABRIC_CFG_PATH to its folder.`,
  );
}

export class SettingsFile {
  readonly #file: string;
  readonly #settings: unknown;
  /** The same with each number as it is written, for the settings that are texts. */
  readonly #texts: unknown;
  readonly #environment: Environment;
  /** Keys that were read, in lower case. */
  readonly #known = new Set<string>();

  constructor(file: string, environment: Environment) {
    this.#file = file;
    this.#environment = environment;
    this.#settings = readYaml(file);
    this.#texts = readYaml(file, 'as written');
  }

  /** `{ File: path }` stands for the content of that file, as does the variable `ORDERER_…_FILE`. */
  text(key: string, fallback = ''): string {
    const variable = `${variableOf(key)}_FILE`;
    const path = this.#environment[variable];
    if (path && this.#find(key) === undefined) return readValueFile(path, variable);
    return this.#readTexts(key, 'a text', fallback, (value) => {
      const file = isSection(value) ? member(value, 'File') : undefined;
      if (typeof file === 'string') return readValueFile(file, `${key} in ${this.#file}`);
      return typeof value === 'string' ? value : undefined;
    });
  }

  /** As `text`, and no error shows the value. */
  secret(key: string): string {
    const { value = '', source } = this.#find(key, this.#texts) ?? {};
    const isFile = isSection(value) && typeof member(value, 'File') === 'string';
    if (typeof value === 'string' || isFile) return this.text(key);
    throw new SettingsError(`${source} must be a text: put it in quotes`);
  }

  /** A name or an IP address. Fabric needs brackets around one of IPv6. */
  host(key: string, fallback = ''): string {
    return this.text(key, fallback).replace(/^\[(.*)\]$/, '$1');
  }

  flag(key: string, fallback = false): boolean {
    return this.#read(
      key,
      'true or false',
      fallback,
      (value) =>
        trueTexts.includes(String(value)) ||
        (falseTexts.includes(String(value)) ? false : undefined),
    );
  }

  integer(key: string, fallback: number, max = 2 ** 31 - 1): number {
    return this.#read(key, `an integer from 0 to ${max}`, fallback, (value) => {
      const number = /^(\d+|0x[\da-f]+)$/i.test(String(value)) ? Number(value) : -1;
      return number >= 0 && number <= max ? number || fallback : undefined;
    });
  }

  /** A number of bytes, with or without a unit: `1048576`, `1 MB`, `512k`. */
  bytes(key: string, fallback: number): number {
    return this.#read(key, 'a number of bytes below 4 GB, such as 1 MB', fallback, (value) => {
      const [, number, unit = ''] = /^(\d+)\s*(?:([kmg])b?)?$/i.exec(String(value)) ?? [];
      const bytes = Number(number) * (units[unit.toLowerCase()] ?? 1);
      return bytes < 2 ** 32 ? bytes || fallback : undefined;
    });
  }

  milliseconds(key: string, fallback: number): number {
    return this.#read(key, 'a duration with its unit, such as 15m', fallback, (value) => {
      // A number counts nanoseconds, as programs write it. A small one is a forgotten unit.
      if (typeof value === 'number' && value >= 1_000_000) return value / 1_000_000;
      const nanoseconds = parseDuration(String(value));
      if (nanoseconds === undefined || nanoseconds < 0n) return undefined;
      return Number(nanoseconds) / 1_000_000 || fallback;
    });
  }

  /** `host:port`, `:port` for all addresses of the machine, or `[IPv6]:port`. */
  address(key: string, fallback: Address): Address {
    return this.#read(key, 'an address such as 127.0.0.1:9443', fallback, (value) => {
      const [, ipv6, name = '', port] =
        /^(?:\[([\da-f:.%]+)\]|([^:\s]*)):(\d+)$/i.exec(String(value)) ?? [];
      return Number(port) <= 65_535 ? { host: ipv6 ?? name, port: Number(port) } : undefined;
    });
  }

  /** One of Verbatim's own settings, for which 0 is a value like any other. */
  parsed<T>(key: string, parse: Parser<T>, fallback: unknown): T {
    const { value = fallback, source = key } = this.#find(key) ?? {};
    if (Array.isArray(fallback)) return parseSetting(source, parse, this.list(key));
    return parseSetting(source, parse, value);
  }

  /** A YAML list, or a text such as `[a, b]`. */
  list(key: string): readonly string[] {
    return this.#readTexts(key, 'a list of texts', [], (value) => {
      const text = typeof value === 'string' ? value.replace(/^\[(.*)\]$/s, '$1') : undefined;
      const items = text === undefined ? value : text.split(',').map((item) => item.trim());
      const isList = Array.isArray(items) && items.every((item) => typeof item === 'string');
      return isList ? items.filter((item) => item !== '') : undefined;
    });
  }

  /** A YAML list of sections, each with a text for all of these names. */
  records<Name extends string>(
    key: string,
    names: readonly Name[],
  ): readonly Record<Name, string>[] {
    return this.#readTexts(key, `a list whose entries have ${names.join(' and ')}`, [], (value) => {
      if (!Array.isArray(value) || !value.every(isSection)) return undefined;
      const rows = value.map((entry) => names.map((name) => [name, member(entry, name)] as const));
      if (!rows.flat().every(([, text]) => typeof text === 'string')) return undefined;
      return rows.map((row) => Object.fromEntries(row) as Record<Name, string>);
    });
  }

  /**
   * Relative paths begin at the folder of `orderer.yaml`. For the keys that Fabric reads from the
   * working folder, a file there has precedence.
   */
  path(key: string, fallback = ''): string {
    const path = this.text(key, fallback);
    return path === '' ? '' : this.#resolve(key, path);
  }

  paths(key: string): readonly string[] {
    return this.list(key).map((path) => this.#resolve(key, path));
  }

  /** An error about several settings of this file. */
  error(message: string): SettingsError {
    return new SettingsError(`${this.#file}: ${message}`);
  }

  /** Marks keys, or whole sections, that Fabric has and this orderer does not use. */
  ignore(...keys: readonly string[]): void {
    for (const key of keys) this.#known.add(key.toLowerCase());
  }

  /** Keys with a value that were neither read nor ignored. */
  unknownKeys(section: unknown = this.#settings, prefix = ''): string[] {
    if (!isSection(section)) return [];
    return Object.entries(section).flatMap(([name, value]) => {
      const key = `${prefix}${name}`;
      if (value === null || this.#known.has(key.toLowerCase())) return [];
      return isSection(value) ? this.unknownKeys(value, `${key}.`) : [key];
    });
  }

  #readTexts<T>(key: string, expected: string, fallback: T, parse: Parse<T>): T {
    return this.#read(key, expected, fallback, parse, this.#texts);
  }

  #read<T>(key: string, expected: string, fallback: T, parse: Parse<T>, tree = this.#settings): T {
    const found = this.#find(key, tree);
    if (found === undefined) return fallback;
    const parsed = parse(found.value);
    if (parsed !== undefined) return parsed;
    const shown = JSON.stringify(found.value).slice(0, 100);
    throw new SettingsError(`${found.source} must be ${expected}, not ${shown}`);
  }

  #find(key: string, tree = this.#settings): Value | undefined {
    this.#known.add(key.toLowerCase());
    const variable = variableOf(key);
    const override = this.#environment[variable];
    if (override) return { value: override, source: `environment variable ${variable}` };
    let value = tree;
    const names = key.split('.');
    for (const [index, name] of names.entries()) {
      if (value === undefined || value === null) return undefined;
      if (!isSection(value)) {
        const section = names.slice(0, index).join('.') || 'the file';
        throw this.error(`${section} must be a section with keys`);
      }
      value = member(value, name);
    }
    const isEmpty = value === undefined || value === null || value === '';
    return isEmpty ? undefined : { value, source: `${key} in ${this.#file}` };
  }

  #resolve(key: string, path: string): string {
    const inWorkingFolder = workingFolderKeys.test(key) && existsSync(resolve(path));
    return inWorkingFolder ? resolve(path) : resolve(dirname(this.#file), path);
  }
}

const variableOf = (key: string): string => `ORDERER_${key.toUpperCase().replaceAll('.', '_')}`;

function readValueFile(path: string, source: string): string {
  const context = `${source} names a file that cannot be read`;
  return inSetting(context, () => readFileSync(path, 'utf8').trim());
}

/** The member with this name, or else one that differs in case only. */
function member(section: Section, name: string): unknown {
  if (Object.hasOwn(section, name)) return section[name];
  const lowerCase = name.toLowerCase();
  const found = Object.keys(section).find((key) => key.toLowerCase() === lowerCase);
  return found === undefined ? undefined : section[found];
}
