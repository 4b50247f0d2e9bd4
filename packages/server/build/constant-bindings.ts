// Lets V8 treat the classes, functions and constants of a bundle as constants (ADR 0090). It loads and checks a `var`,
// an export or an import on every use, and the bundler turns most hot names into one of the three.

import { posix } from 'node:path';
import type { OutputChunk, Plugin } from 'rolldown';
import { parseSync } from 'rolldown/utils';
import type { ESTree } from 'rolldown/utils';
import { edited } from './edits.ts';
import type { Edit } from './edits.ts';

interface Module {
  readonly chunk: OutputChunk;
  readonly body: ESTree.Program['body'];
  /** The top-level names that are never assigned again. */
  readonly constants: ReadonlySet<string>;
}

/** The plugin, for ES modules. Chunks must not import each other in a cycle. */
export function constantBindings(): Plugin {
  return {
    name: 'constant-bindings',
    generateBundle(_options, bundle) {
      const modules = new Map<string, Module>();
      for (const chunk of Object.values(bundle)) {
        if (chunk.type !== 'chunk') continue;
        const { body } = parseSync(chunk.fileName, chunk.code).program;
        modules.set(chunk.fileName, { chunk, body, constants: new Set(body.flatMap(constantsOf)) });
      }
      for (const module of modules.values()) {
        const edits = module.body.flatMap((statement) => editsOf(statement, module, modules));
        module.chunk.code = edited(module.chunk.code, edits);
      }
    },
  };
}

function constantsOf(statement: ESTree.Statement): string[] {
  if (statement.type === 'FunctionDeclaration') return [statement.id!.name];
  if (statement.type !== 'VariableDeclaration') return [];
  if (statement.kind !== 'const' && !isClassVariable(statement)) return [];
  return statement.declarations.flatMap(({ id }) => (id.type === 'Identifier' ? [id.name] : []));
}

/** The bundler writes `class A {}` as `var A = class {}`. */
function isClassVariable({ kind, declarations }: ESTree.VariableDeclaration): boolean {
  return kind === 'var' && declarations.every(({ init }) => init?.type === 'ClassExpression');
}

function editsOf(
  statement: ESTree.Statement,
  { chunk, constants }: Module,
  modules: ReadonlyMap<string, Module>,
): Edit[] {
  const { start, end } = statement;
  if (statement.type === 'VariableDeclaration' && isClassVariable(statement))
    return [[start, start + 'var'.length, 'const']];
  if (statement.type === 'ExportNamedDeclaration') {
    return constantExports([statement], constants).flatMap((it): Edit[] => [
      [start, start, `const ${nameOf(it.exported)}$out = ${nameOf(it.local)}; `],
      [it.start, it.end, `${nameOf(it.exported)}$out as ${nameOf(it.exported)}`],
    ]);
  }
  if (statement.type !== 'ImportDeclaration') return [];
  const source = modules.get(posix.join(posix.dirname(chunk.fileName), statement.source.value));
  if (source === undefined) return [];
  const names = constantExports(source.body, source.constants).map((it) => nameOf(it.exported));
  return statement.specifiers.flatMap((it): Edit[] =>
    it.type === 'ImportSpecifier' && names.includes(nameOf(it.imported))
      ? [
          [it.start, it.end, `${nameOf(it.imported)} as ${it.local.name}$in`],
          [end, end, ` const ${it.local.name} = ${it.local.name}$in;`],
        ]
      : [],
  );
}

function constantExports(
  body: readonly ESTree.Statement[],
  constants: ReadonlySet<string>,
): ESTree.ExportSpecifier[] {
  return body
    .flatMap((it) => (it.type === 'ExportNamedDeclaration' && !it.source ? it.specifiers : []))
    .filter(({ local }) => constants.has(nameOf(local)));
}

function nameOf(node: ESTree.ModuleExportName): string {
  return node.type === 'Identifier' ? node.name : node.value;
}
