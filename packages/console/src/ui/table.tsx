// Tables, and their sorting and paging, which live in the address.

import type { ReactNode } from 'react';
import { hrefWith, navigate, useAddress, wholeNumber } from '../app/location.ts';
import { formatCount } from '../text/format.ts';
import { Icon } from './icon.tsx';

/** Rows on one page. */
export const PAGE_SIZE = 50;

/** One column. */
export interface Column<Row> {
  readonly header: string;
  readonly cell: (row: Row) => ReactNode;
  /** `name` wraps, `fixed` lines up across tables, `fill` takes the free width and is cut. */
  readonly kind?: 'name' | 'fixed' | 'fill' | 'number' | 'actions';
  /** Hidden on a phone. */
  readonly isOptional?: boolean;
  /** The value of the `sort` parameter that orders by this column. */
  readonly sort?: string;
}

/** An order of rows. */
export interface Sorting<Key extends string = string> {
  readonly sort: Key;
  readonly order: 'asc' | 'desc';
}

interface TableProps<Row> {
  readonly label: string;
  /** `false` leaves a column out. */
  readonly columns: readonly (Column<Row> | false)[];
  readonly rows: readonly Row[];
  readonly rowKey: (row: Row) => string | number;
  readonly sorting?: Sorting;
}

/** A table that scrolls sideways when it does not fit. */
export function Table<Row>({ label, rows, rowKey, sorting, ...props }: TableProps<Row>): ReactNode {
  const columns = props.columns.filter((column) => column !== false);
  return (
    <div className="table-scroll">
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Heading key={column.header} column={column} sorting={sorting} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)}>
              {columns.map((column) => (
                <td key={column.header} className={classOf(column)}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** A table of rows that are all here already, shown a page at a time. */
export function PagedTable<Row>(props: TableProps<Row>): ReactNode {
  const { offset, limit } = usePaging();
  const rows = props.rows.slice(offset, offset + limit);
  return (
    <>
      <Table {...props} rows={rows} />
      <Pager shown={rows.length} total={props.rows.length} />
    </>
  );
}

function Heading<Row>(props: { column: Column<Row>; sorting: Sorting | undefined }): ReactNode {
  const { column, sorting } = props;
  const { header, sort, kind } = column;
  if (sort === undefined || sorting === undefined) {
    return (
      <th scope="col" className={classOf(column)}>
        <span className={kind === 'actions' ? 'hidden-label' : undefined}>{header}</span>
      </th>
    );
  }
  const current = sorting.sort === sort ? sorting.order : undefined;
  const first = kind === 'number' ? 'desc' : 'asc';
  const order = current === undefined ? first : current === 'asc' ? 'desc' : 'asc';
  return (
    <th scope="col" className={classOf(column)} aria-sort={current && `${current}ending`}>
      <a href={hrefWith({ sort, order, page: undefined })}>
        {header}
        {current && <Icon name={current === 'asc' ? 'up' : 'down'} />}
      </a>
    </th>
  );
}

function classOf<Row>({ kind, isOptional }: Column<Row>): string {
  return `${kind ?? ''}${isOptional ? ' optional' : ''}`;
}

/** The order that the address asks for, if it is one of `keys`; else `fallback`. */
export function useSorting<const Key extends string>(
  keys: readonly Key[],
  fallback: Sorting<NoInfer<Key>>,
): Sorting<Key> {
  const { params } = useAddress();
  const sort = keys.find((key) => key === params['sort']);
  if (sort === undefined) return fallback;
  return { sort, order: params['order'] === 'desc' ? 'desc' : 'asc' };
}

/** The rows that the address asks for. */
export function usePaging(): { readonly limit: number; readonly offset: number } {
  const page = Math.max(wholeNumber(useAddress().params['page']) ?? 1, 1);
  return { limit: PAGE_SIZE, offset: (page - 1) * PAGE_SIZE };
}

/** Pages by number. */
export function Pager(props: { readonly shown: number; readonly total: number }): ReactNode {
  const { shown, total } = props;
  const { offset } = usePaging();
  const page = offset / PAGE_SIZE + 1;
  const hasNext = offset + shown < total;
  if (page === 1 && !hasNext) return null;
  const range = shown === 0 ? 'None' : `${formatCount(offset + 1)}–${formatCount(offset + shown)}`;
  return (
    <Steps
      summary={`${range} of ${formatCount(total)}`}
      steps={{
        Previous: page > 1 && hrefWith({ page: shown === 0 || page === 2 ? undefined : page - 1 }),
        Next: hasNext && hrefWith({ page: page + 1 }),
      }}
    />
  );
}

/** Pages by the cursor in the parameter `after`. The browser's Back button goes to the previous page. */
export function CursorPager(props: {
  readonly summary: string;
  readonly next: string | null;
}): ReactNode {
  const { summary, next } = props;
  const isFirst = useAddress().params['after'] === undefined;
  if (isFirst && next === null) return null;
  return (
    <Steps
      summary={summary}
      steps={{
        First: !isFirst && hrefWith({ after: undefined }),
        Next: next !== null && hrefWith({ after: next }),
      }}
    />
  );
}

/** The foot of a table: buttons by their labels, each with its target, or false to disable it. */
export function Steps(props: {
  readonly summary: string;
  readonly steps: Readonly<Record<string, string | false>>;
}): ReactNode {
  return (
    <nav className="pager" aria-label="Pages">
      <span>{props.summary}</span>
      <span className="row">
        {Object.entries(props.steps).map(([label, target]) => (
          <button
            key={label}
            type="button"
            className="button small"
            disabled={target === false}
            onClick={() => target && navigate(target)}
          >
            {label}
          </button>
        ))}
      </span>
    </nav>
  );
}
