// Rewrites our classes and assertions into the forms that V8 compiles best (ADR 0090).
//
//   readonly #a: A;      (no declaration)              A declared field starts as undefined, so V8 never learns its type.
//   #b = [];             $b = this.$b = [];            V8 takes a field for constant until its second store.
//   #c = 0;              $c = (this.$c = undefined, 0) A first float in an integer field discards all code for the class.
//   this.#d()            this.$d()                     A private name is loaded and checked on every use.
//   assert(x, () => y)   x || assert(false, y)         A closure moves the variables that it uses to the heap.

import type { Plugin } from 'rolldown';
import { parseSync, Visitor } from 'rolldown/utils';
import type { ESTree } from 'rolldown/utils';
import { edited } from './edits.ts';
import type { Edit } from './edits.ts';

/** The code on the path of a message. Authentication, encryption and the objects that users get keep their private names. */
const HOT_SOURCES =
  /\/packages\/((base|raft|protocol|engine|ephemeral|storage|cluster|kafka)\/src|server\/src\/(api|http|metrics|threads))\/.*\.ts$/;

/** The rewritten modules by their source. A build has six bundles, which share most modules. */
const rewritten = new Map<string, string>();

/** The plugin, for TypeScript sources. */
export function plainFields(): Plugin {
  return {
    name: 'plain-fields',
    transform: {
      filter: { id: HOT_SOURCES },
      handler(code) {
        if (!rewritten.has(code)) rewritten.set(code, withPlainFields(code));
        return { code: rewritten.get(code)!, map: null };
      },
    },
  };
}

/** Rewrites one module. */
export function withPlainFields(code: string): string {
  const edits: Edit[] = [];
  /** The new private names of the enclosing classes, innermost last. */
  const scopes: ReadonlyMap<string, string>[] = [];
  const enter = (node: ESTree.Class): void => {
    scopes.push(namesOf(node));
    edits.push(...fieldEdits(node, scopes.at(-1)!));
  };
  const leave = (): void => void scopes.pop();
  new Visitor({
    ClassDeclaration: enter,
    ClassExpression: enter,
    'ClassDeclaration:exit': leave,
    'ClassExpression:exit': leave,
    PrivateIdentifier({ start, end, name }) {
      edits.push([start, end, scopes.findLast((names) => names.has(name))!.get(name)!]);
    },
    BinaryExpression({ left }: ESTree.BinaryExpression | ESTree.PrivateInExpression) {
      if (left.type === 'PrivateIdentifier')
        throw new Error(`"#${left.name} in" cannot be bundled: use instanceof`);
    },
    CallExpression: (node) => void edits.push(...assertionEdits(node)),
  }).visit(parseSync('module.ts', code).program);
  return edited(code, edits);
}

/** The names of a subclass include its own, because its base class may have the same private names. */
function namesOf({ id, superClass, body, start }: ESTree.Class): Map<string, string> {
  const suffix = superClass === null ? '' : `$${id?.name ?? start}`;
  const names = new Map<string, string>();
  for (const member of body.body) {
    if ('key' in member && member.key.type === 'PrivateIdentifier')
      names.set(member.key.name, `$${member.key.name}${suffix}`);
  }
  return names;
}

function fieldEdits({ body }: ESTree.Class, names: ReadonlyMap<string, string>): Edit[] {
  const assigned = assignedByConstructor(body);
  return body.body.flatMap((member): Edit[] => {
    if (member.type !== 'PropertyDefinition') return [];
    const { key, value, start } = member;
    if (member.static || member.computed || member.declare || member.override) return [];
    if (key.type !== 'Identifier' && key.type !== 'PrivateIdentifier') return [];
    if (member.readonly)
      return value === null && assigned.has(key.name) ? [[start, start, 'declare ']] : [];
    const name = key.type === 'Identifier' ? key.name : names.get(key.name)!;
    if (value?.type === 'Literal' && typeof value.value === 'number')
      return [[value.start, value.end, `(this.${name} = undefined, ${value.raw})`]];
    if (value !== null) return [[value.start, value.start, `this.${name} = `]];
    if (assigned.has(key.name) || member.definite) return [];
    const at = member.end - ';'.length;
    return [[at, at, ` = this.${name} = undefined`]];
  });
}

/** The fields that every instance gets from a statement `this.name = …` of its constructor. */
function assignedByConstructor({ body }: ESTree.ClassBody): Set<string> {
  const statements = body.flatMap((it) =>
    it.type === 'MethodDefinition' && it.kind === 'constructor' ? (it.value.body?.body ?? []) : [],
  );
  return new Set(
    statements.flatMap((it) => {
      if (it.type !== 'ExpressionStatement' || it.expression.type !== 'AssignmentExpression')
        return [];
      const { left } = it.expression;
      const isField = left.type === 'MemberExpression' && left.object.type === 'ThisExpression';
      return isField && !left.computed ? [left.property.name] : [];
    }),
  );
}

function assertionEdits(call: ESTree.CallExpression): Edit[] {
  const { callee, start, end } = call;
  const [condition, message] = call.arguments;
  if (callee.type !== 'Identifier' || callee.name !== 'assert' || !condition || !message) return [];
  const isLazy = message.type === 'ArrowFunctionExpression' && message.expression;
  const text = isLazy ? message.body : message;
  return [
    [start, condition.start, 'void (('],
    [condition.end, text.start, ') || assert(false, '],
    [text.end, end, '))'],
  ];
}
