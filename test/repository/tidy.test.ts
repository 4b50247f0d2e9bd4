// The rules of the code base that no linter checks: file heads, names, doors of packages, package
// dependencies, links in documents. It walks the checkout and reads text files only.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { ERRORS } from '@queen-ts/protocol';
import { describe, expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
const SKIPPED_FOLDERS = new Set([
  '.git',
  '.turbo',
  'data',
  'dist',
  'node_modules',
  '.mypy_cache',
  '.venv',
]);
const TEXT_FILE =
  /(\.(tsx?|mjs|js|py|json|md|ya?ml|sh|txt|toml|html|css)|\.ci\/run|Dockerfile[^/]*)$/;
const HEAD_LINES_MAX = 5;

/** What each package may name in its package.json; the transitive closure is turbo's business. */
const DIRECT_DEPENDENCIES: Readonly<Record<string, readonly string[]>> = {
  base: [],
  raft: ['base'],
  protocol: ['base'],
  engine: ['protocol', 'base'],
  ephemeral: ['protocol', 'base'],
  storage: ['raft', 'base'],
  cluster: ['raft', 'engine', 'ephemeral', 'protocol', 'base'],
  kafka: ['cluster', 'engine', 'protocol', 'base'],
  client: [],
  cli: ['client'],
  console: ['client'],
  server: [
    'kafka',
    'cluster',
    'storage',
    'engine',
    'protocol',
    'raft',
    'base',
    'client',
    'cli',
    'console',
  ],
};

/** What only a package's tests and their fixtures may import. */
const TEST_DEPENDENCIES: Readonly<Record<string, string>> = { cluster: '@queen-ts/storage' };

interface Manifest {
  engines?: { node?: string };
  dependencies?: Record<string, string>;
  devDependencies?: Record<string, string>;
}

const files = textFilesBelow(ROOT).map((path) => relative(ROOT, path));
const code = files.filter((file) => /^(packages\/[^/]+\/src|test|bench|scripts)\//.test(file));
const packages = readdirSync(join(ROOT, 'packages')).filter((name) => name !== 'client-python');

describe('every source file', () => {
  it('starts with a comment of one to five lines that says what it owns', () => {
    const isPlaceholder = (file: string): boolean => read(file).trim() === 'export {};';
    // A test beside the file it tests is about that file; a head would only repeat its name.
    const isBesideItsSubject = (file: string): boolean =>
      file.endsWith('.test.ts') && code.includes(file.replace(/(\.long)?\.test\.ts$/, '.ts'));
    const sources = code.filter(
      (file) => /\.(tsx?|mjs|css)$/.test(file) && !isPlaceholder(file) && !isBesideItsSubject(file),
    );
    expect(sources.filter((file) => !hasHead(read(file)))).toEqual([]);
  });

  it('has a name that says what is in it', () => {
    const vague = /(^|-)(utils?|helpers?|common|misc)(\.|$)/;
    expect(code.filter((file) => file.split('/').some((part) => vague.test(part)))).toEqual([]);
  });

  it('copies bytes that may be a Buffer with cloneBytes, not with slice', () => {
    const sharing =
      /\.(raw|string)\([^()]*\)\.slice\(\)|\b(bytes|body|membership|payload)\.slice\(\)/;
    const sources = code.filter((file) => /^packages\/.*(?<!\.test)\.ts$/.test(file));
    expect(sources.filter((file) => sharing.test(read(file)))).toEqual([]);
  });

  it('outside a folder of migrations imports an old format only through its index.ts', () => {
    const inner = /(from |import\(?\s*)'[^'\n]*\/migrations\/(?!([\w-]+\/)?index\.ts')/;
    expect(code.filter((file) => inner.test(read(file)))).toEqual([]);
  });

  it('outside a folder of migrations compares no cluster version with one below 8', () => {
    // `< 8` and `>= 8` also tell old versions apart. The one gate for them uses CLUSTER_VERSION_MIN.
    const version = String.raw`[\w.#]*(cluster|request|data)Version\w*(\([^()]*\))?`;
    const comparison = new RegExp(
      String.raw`${version}(\s*\?\? \w+\))?\s*(([<>]=?|[!=]==)\s*[1-7]|(<|>=)\s*8)\b|\b[1-7]\s*([<>]=?|[!=]==)\s*${version}|hasClusterVersion\([1-8]\)`,
      'i',
    );
    const old = [
      'state.clusterVersion < 8',
      '5 === this.#clusterVersion',
      'hasClusterVersion(3)',
      '(peers.requestVersion(id) ?? 0) >= 2',
    ];
    expect([...old, 'clusterVersion >= 9'].filter((it) => comparison.test(it))).toEqual(old);
    const current = code.filter(
      (file) => file.startsWith('packages/') && !/\/migrations\/|\.test\.ts$/.test(file),
    );
    expect(current.filter((file) => comparison.test(read(file)))).toEqual([]);
  });

  it('gives every to-do an issue number', () => {
    const open = /\b(TODO|FIXME|XXX)\b(?!\(#\d+\))/;
    const own = relative(ROOT, import.meta.filename);
    expect(code.filter((file) => file !== own && open.test(read(file)))).toEqual([]);
  });
});

describe('every package', () => {
  it('has a door with named exports only', () => {
    const doors = code.filter((file) =>
      /^packages\/[^/]+\/src\/(index|testing|testing\/index)\.ts$/.test(file),
    );
    expect(doors.filter((file) => /^export (\*|default)/m.test(read(file)))).toEqual([]);
  });

  it('exports nothing by default', () => {
    const sources = code.filter((file) => file.startsWith('packages/'));
    const byDefault = /^export (default\b|\{[^}]*\bas default\b)/m;
    expect(sources.filter((file) => byDefault.test(read(file)))).toEqual([]);
  });

  it('has a README once it has more than a door', () => {
    const grown = packages.filter((name) => {
      const prefix = `packages/${name}/src/`;
      return code.some((file) => file.startsWith(prefix) && file !== `${prefix}index.ts`);
    });
    const hasReadme = (name: string): boolean =>
      existsSync(join(ROOT, 'packages', name, 'README.md'));
    expect(grown.filter((name) => !hasReadme(name))).toEqual([]);
  });

  it('names only the packages that the layout allows among its dependencies', () => {
    const wrong = packages.flatMap((name) => {
      const manifest = JSON.parse(read(`packages/${name}/package.json`)) as Manifest;
      const others = Object.keys(manifest.devDependencies ?? {}).filter(
        (it) => it !== TEST_DEPENDENCIES[name],
      );
      return [...Object.keys(manifest.dependencies ?? {}), ...others]
        .filter((dependency) => dependency.startsWith('@queen-ts/'))
        .map((dependency) => dependency.slice('@queen-ts/'.length))
        .filter((dependency) => DIRECT_DEPENDENCIES[name]?.includes(dependency) !== true)
        .map((dependency) => `${name} -> ${dependency}`);
    });
    expect(wrong).toEqual([]);
  });

  it.each(Object.entries(TEST_DEPENDENCIES))('%s imports %s only in tests', (name, dependency) => {
    const sources = code.filter(
      (file) => file.startsWith(`packages/${name}/`) && !/\.test\.ts$|\/testing\//.test(file),
    );
    expect(sources.filter((file) => read(file).includes(`'${dependency}`))).toEqual([]);
  });

  it('asks for the same Node as the root and every other', () => {
    const { engines } = JSON.parse(read('package.json')) as Manifest;
    const manifests = packages.map((name) => `packages/${name}/package.json`);
    const other = manifests.filter(
      (file) => (JSON.parse(read(file)) as Manifest).engines?.node !== engines!.node,
    );
    expect(other).toEqual([]);
  });

  it('has a tag of its own name, which the boundaries refer to', () => {
    const tags = packages.map((name) => JSON.parse(read(`packages/${name}/turbo.json`)) as object);
    expect(tags).toMatchObject(packages.map((name) => ({ tags: [name] })));
  });
});

describe('every document', () => {
  it('links only to files that exist', () => {
    const documents = files.filter((file) => file.endsWith('.md'));
    expect(documents.flatMap((file) => brokenLinks(file))).toEqual([]);
  });

  it('for clients names each 503 after which a write may have happened', () => {
    const [, codes = ''] =
      /After a 503 with ([^;]*?) the write may/.exec(read('docs/reference/errors.md')) ?? [];
    const unknown = Object.entries(ERRORS)
      .filter(([, { status, outcome }]) => status === 503 && outcome === 'unknown')
      .map(([code]) => code);
    const named = [...codes.matchAll(/`(\w+)`/g)].map(([, code]) => code);
    expect(new Set(named)).toEqual(new Set(unknown));
  });
});

describe('every text file', () => {
  it('names no absolute path of the machine it was written on', () => {
    const absolute = /(?<![\w.\-/}])\/(work|tmp|home|Users)\//;
    expect(files.filter((file) => absolute.test(read(file)))).toEqual([]);
  });
});

function textFilesBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return SKIPPED_FOLDERS.has(entry.name) ? [] : textFilesBelow(path);
    return entry.isFile() && TEXT_FILE.test(path) ? [path] : [];
  });
}

function read(file: string): string {
  return readFileSync(join(ROOT, file), 'utf8');
}

/** The head's first paragraph counts: tables of a byte format may follow it. */
function hasHead(text: string): boolean {
  const lines = text.replace(/^#!.*\n/, '').split('\n');
  const end = lines.findIndex((line) => !/^(\/\/|\/\*| \*)\s*\S/.test(line));
  const sentences = lines.slice(0, end).filter((line) => /\w/.test(line));
  return sentences.length >= 1 && sentences.length <= HEAD_LINES_MAX;
}

function brokenLinks(file: string): string[] {
  const prose = read(file)
    .replace(/^```[\s\S]*?^```/gm, '')
    .replace(/`[^`\n]*`/g, '');
  const targets = [...prose.matchAll(/\]\(<?([^)\s>]+)>?[^)]*\)/g)].map((match) => match[1] ?? '');
  const references = [...prose.matchAll(/^\[[^\]]+\]:\s*(\S+)/gm)].map((match) => match[1] ?? '');
  return [...targets, ...references]
    .filter((target) => !/^([a-z]+:|#)/.test(target))
    .filter((target) => !existsSync(join(ROOT, dirname(file), target.replace(/[#?].*$/, ''))))
    .map((target) => `${file}: ${target}`);
}
