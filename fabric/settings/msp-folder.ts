/** Reads the certificates and rules of an organisation from an MSP folder, as Fabric's tools lay it out. */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import {
  nodeRoles,
  type OuIdentifier,
  roleField,
  roleKey,
} from '../../ledger/fabric/msp/msp-config.ts';
import { readPem } from '../../ledger/fabric/x509/pem.ts';
import { encodeMessage } from '../../ledger/protobuf-messages.ts';
import { isSection, type Section } from '../../orderer/settings/parsers.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';
import { readYaml } from './yaml-file.ts';

/** What the YAML reader of Fabric takes for true in `config.yaml`. */
const truePattern = /^(true|yes|y|on)$/i;

/** The msp.MSPConfig of the organisation `id`. `readMsp` validates the certificates. */
export function readMspFolder(folder: string, id: string): Uint8Array {
  if (!existsSync(folder)) throw new SettingsError(`MSP folder ${folder} does not exist`);
  const configFile = join(folder, 'config.yaml');
  const config = existsSync(configFile) ? readYaml(configFile) : undefined;
  const rules = isSection(config) ? config : {};
  const pems = (name: string) => readPemFiles(join(folder, name));
  const tlsRootCerts = pems('tlscacerts');
  const fabricConfig = encodeMessage('FabricMSPConfig', {
    name: id,
    rootCerts: pems('cacerts'),
    intermediateCerts: pems('intermediatecerts'),
    admins: pems('admincerts'),
    revocationList: pems('crls'),
    organizationalUnitIdentifiers: organizationalUnits(folder, rules),
    cryptoConfig: { signatureHashFamily: 'SHA2', identityIdentifierHashFunction: 'SHA256' },
    tlsRootCerts,
    // Fabric ignores intermediate authorities without a root.
    tlsIntermediateCerts: tlsRootCerts.length > 0 ? pems('tlsintermediatecerts') : [],
    fabricNodeOus: nodeOus(folder, rules),
  });
  return encodeMessage('MSPConfig', { config: fabricConfig });
}

/**
 * Contents of the PEM files in a folder, by name. As in Fabric, files that are unreadable or of another
 * format are ignored, and the folder may be missing.
 */
export function readPemFiles(folder: string): Buffer[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder)
    .sort()
    .map((name) => readIfPossible(join(folder, name)))
    .filter((bytes) => readPem(bytes) !== undefined);
}

/** Empty if there is no such file, or it cannot be read. */
function readIfPossible(file: string): Buffer {
  return attempt(() => statSync(file).isFile() && readFileSync(file)) || Buffer.alloc(0);
}

/** Units of which each member must have one. */
function organizationalUnits(folder: string, rules: Section): OuIdentifier[] {
  const units = rules['OrganizationalUnitIdentifiers'];
  return (Array.isArray(units) ? units : []).map((unit) => ouIdentifier(folder, unit));
}

/** Units that tell clients, peers, administrators and orderers apart. */
function nodeOus(folder: string, rules: Section) {
  const section = rules['NodeOUs'];
  if (!isSection(section) || !truePattern.test(String(section['Enable']))) return undefined;
  const units = nodeRoles.flatMap((role) => {
    const unit = section[roleKey(role)];
    const isNamed = isSection(unit) && Boolean(unit['OrganizationalUnitIdentifier']);
    return isNamed ? [[roleField(role), ouIdentifier(folder, unit)] as const] : [];
  });
  return { enable: 1, ...Object.fromEntries(units) };
}

/** Without its certificate, any authority may assign the unit. */
function ouIdentifier(folder: string, unit: unknown): OuIdentifier {
  const { Certificate: file, OrganizationalUnitIdentifier: name } = isSection(unit) ? unit : {};
  const certificate = readIfPossible(join(folder, String(file ?? '')));
  return { certificate, organizationalUnitIdentifier: String(name ?? '') };
}
