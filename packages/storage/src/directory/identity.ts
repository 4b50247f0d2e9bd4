// identity.json names the node that a data directory belongs to, and the version of its contents.
// It is written as the last step of creating the directory, so its presence means that creation
// finished. It is rewritten when the version is raised. The text is canonical: a reader renders
// what it parsed and compares the two, so every changed byte is detected.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { crc32 } from '@node-rs/crc32';
import type { Rng } from '@queen-ts/base';
import type { NodeId } from '@queen-ts/raft';

import { corruption, hasSystemCode, StorageError } from '../errors.ts';
import { writeFileAtomically } from '../files.ts';

/** File name inside the data directory. */
export const IDENTITY_FILE = 'identity.json';

/** The newest version of a directory that this build opens: its newest cluster version. */
export const DIRECTORY_VERSION_MAX = 9;

const FORMAT_NAME = 'queen-ts data directory';

/** The node that a directory belongs to. */
export interface NodeIdentity {
  readonly nodeId: NodeId;
  /** A random integer in [1, 2^48), drawn when the directory was created. */
  readonly incarnation: number;
}

/** The contents of the file. */
export interface IdentityFile {
  readonly identity: NodeIdentity;
  /** The highest cluster version whose formats the directory may contain. */
  readonly version: number;
}

/** Draws the incarnation of a new directory. */
export function newIdentity(nodeId: NodeId, rng: Rng): NodeIdentity {
  let incarnation = 0;
  while (incarnation === 0) incarnation = (rng.u32() >>> 16) * 2 ** 32 + rng.u32();
  return { nodeId, incarnation };
}

/** Writes the file atomically and syncs it and its directory. */
export async function writeIdentity(
  directory: string,
  file: IdentityFile,
  name = IDENTITY_FILE,
): Promise<void> {
  await writeFileAtomically(join(directory, name), render(file));
}

/**
 * Reads and verifies the file; `undefined` when there is none.
 * Throws CORRUPTION or FORMAT_UNSUPPORTED.
 */
export async function readIdentity(
  directory: string,
  name: string = IDENTITY_FILE,
): Promise<IdentityFile | undefined> {
  const path = join(directory, name);
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT')) return undefined;
    throw error;
  }
  return parse(path, text);
}

function render({ identity: { nodeId, incarnation }, version }: IdentityFile): string {
  const fields = { format: FORMAT_NAME, version, nodeId, incarnation };
  const checksum = crc32(JSON.stringify(fields)).toString(16).padStart(8, '0');
  return `${JSON.stringify({ ...fields, checksum }, undefined, 2)}\n`;
}

function parse(path: string, text: string): IdentityFile {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw corruption(path, 'not readable as JSON', error);
  }
  if (!isRecord(value) || value['format'] !== FORMAT_NAME) {
    throw corruption(path, 'not an identity file');
  }
  const { version, nodeId, incarnation } = value;
  if (typeof version === 'number' && version > DIRECTORY_VERSION_MAX) {
    const message = `${path}: the data is at cluster version ${version}, but this release supports versions up to ${DIRECTORY_VERSION_MAX}`;
    throw new StorageError({ code: 'FORMAT_UNSUPPORTED', message, details: { path } });
  }
  if (!isVersion(version) || !isNodeId(nodeId) || !isIncarnation(incarnation)) {
    throw corruption(path, 'a field is missing or out of range');
  }
  const file = { identity: { nodeId, incarnation }, version };
  if (render(file) !== text) throw corruption(path, 'checksum mismatch');
  return file;
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

function isVersion(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1;
}

function isNodeId(value: unknown): value is NodeId {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 1 && value < 2 ** 32;
}

function isIncarnation(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 1 && value < 2 ** 48;
}
