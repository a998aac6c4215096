/** Reads the certificates and rules of an organisation from an MSP folder, as Fabric's tools lay it out. */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { roleFields, roleKey } from '../../ledger/msp/msp-config.ts';
import { bytesField, concat, messageField, textField, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { readPem } from '../../ledger/x509/pem.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';
import { isSection, readYaml, type Section } from './yaml-file.ts';

/** Fields of msp.FabricMSPConfig, with their folders. */
const folders = [
  [proto.FabricMSPConfig.rootCerts, 'cacerts'],
  [proto.FabricMSPConfig.intermediateCerts, 'intermediatecerts'],
  [proto.FabricMSPConfig.admins, 'admincerts'],
  [proto.FabricMSPConfig.revocationList, 'crls'],
] as const;
/** What the YAML reader of Fabric takes for true in `config.yaml`. */
const truePattern = /^(true|yes|y|on)$/i;

/** The msp.MSPConfig of the organisation `id`. `readMsp` validates the certificates. */
export function readMspFolder(folder: string, id: string): Uint8Array {
  if (!existsSync(folder)) throw new SettingsError(`MSP folder ${folder} does not exist`);
  const configFile = join(folder, 'config.yaml');
  const config = existsSync(configFile) ? readYaml(configFile) : undefined;
  const rules = isSection(config) ? config : {};
  const hashes = concat([
    textField(proto.FabricCryptoConfig.signatureHashFamily, 'SHA2'),
    textField(proto.FabricCryptoConfig.identityIdentifierHashFunction, 'SHA256'),
  ]);
  const tlsRoots = pemFields(proto.FabricMSPConfig.tlsRootCerts, join(folder, 'tlscacerts'));
  const fabricConfig = concat([
    textField(proto.FabricMSPConfig.name, id),
    ...folders.flatMap(([field, name]) => pemFields(field, join(folder, name))),
    ...organizationalUnits(folder, rules),
    messageField(proto.FabricMSPConfig.cryptoConfig, hashes),
    ...tlsRoots,
    // Fabric ignores intermediate authorities without a root.
    ...(tlsRoots.length > 0
      ? pemFields(proto.FabricMSPConfig.tlsIntermediateCerts, join(folder, 'tlsintermediatecerts'))
      : []),
    ...nodeOuField(folder, rules),
  ]);
  return bytesField(proto.MSPConfig.config, fabricConfig);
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
  try {
    return statSync(file).isFile() ? readFileSync(file) : Buffer.alloc(0);
  } catch {
    return Buffer.alloc(0);
  }
}

function pemFields(field: number, folder: string): Uint8Array[] {
  return readPemFiles(folder).map((pem) => messageField(field, pem));
}

/** Units of which each member must have one. */
function organizationalUnits(folder: string, rules: Section): Uint8Array[] {
  const units = rules['OrganizationalUnitIdentifiers'];
  return (Array.isArray(units) ? units : []).map((unit) =>
    messageField(proto.FabricMSPConfig.organizationalUnitIdentifiers, ouIdentifier(folder, unit)),
  );
}

/** Units that tell clients, peers, administrators and orderers apart. */
function nodeOuField(folder: string, rules: Section): Uint8Array[] {
  const section = rules['NodeOUs'];
  if (!isSection(section) || !truePattern.test(String(section['Enable']))) return [];
  const units = roleFields.flatMap(([role, field]) => {
    const unit = section[roleKey(role)];
    const isNamed = isSection(unit) && Boolean(unit['OrganizationalUnitIdentifier']);
    return isNamed ? [messageField(field, ouIdentifier(folder, unit))] : [];
  });
  return [
    messageField(
      proto.FabricMSPConfig.fabricNodeOus,
      uintField(proto.FabricNodeOUs.enable, 1),
      ...units,
    ),
  ];
}

/** msp.FabricOUIdentifier. Without its certificate, any authority may assign the unit. */
function ouIdentifier(folder: string, unit: unknown): Uint8Array {
  const { Certificate: certificate, OrganizationalUnitIdentifier: name } = isSection(unit)
    ? unit
    : {};
  const pem = readIfPossible(join(folder, String(certificate ?? '')));
  return concat([
    bytesField(proto.FabricOUIdentifier.certificate, pem),
    textField(proto.FabricOUIdentifier.organizationalUnitIdentifier, String(name ?? '')),
  ]);
}
