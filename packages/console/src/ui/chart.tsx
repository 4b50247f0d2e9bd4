// A time series chart, drawn by uPlot. Its legend shows the newest values, or those under the pointer.

import { useEffect, useRef, useState } from 'react';
import type { ReactNode } from 'react';
import Plot from 'uplot';
import { useStore } from '../app/store.ts';
import { theme } from '../app/theme.ts';
import { formatTime, NO_VALUE } from '../text/format.ts';
import { Card } from './page.tsx';

const AXIS_FONT = '11px Inter, system-ui, sans-serif';
const TIME_STEPS = [
  5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14_400, 21_600, 43_200,
];
const DAY_STEPS = [1, 2, 5, 10, 30, 100, 365, 3650].map((days) => days * 86_400);

/** One line. */
export interface Line {
  readonly label: string;
  /** The name of a colour variable in theme.css. */
  readonly color: 'accent' | 'good' | 'warning' | 'bad' | 'blue';
  /** One for each time; null leaves a gap. */
  readonly values: readonly (number | null)[];
}

/** The props of {@link Chart}. */
export interface ChartProps {
  readonly title: string;
  /** Ascending, in seconds since the epoch. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  /** Must keep its identity between renders. */
  readonly format: (value: number) => string;
  /** Whether the values are seconds, so that ticks fall on whole minutes and hours. */
  readonly isDuration?: boolean;
}

/** A chart in a card. */
export function Chart(props: ChartProps): ReactNode {
  const { title, times, lines, format } = props;
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot>(undefined);
  const [pointed, setPointed] = useState<number>();
  const identity = `${useStore(theme)} ${lines.map(({ label }) => label).join()}`;
  useEffect(() => {
    const element = host.current!;
    const created = new Plot(optionsOf(props, element, setPointed), [[]], element);
    const observer = new ResizeObserver(() => created.setSize(sizeOf(element)));
    observer.observe(element);
    plot.current = created;
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [identity]);
  useEffect(() => {
    plot.current?.setData([[...times], ...lines.map(({ values }) => values.map(bridged))]);
  }, [identity, times, lines]);
  const time = pointed === undefined ? undefined : times[pointed];
  const legend = (
    <div className="legend">
      {time !== undefined && <span>{formatTime(time * 1000).slice(11)}</span>}
      {lines.map(({ label, color, values }) => {
        const value =
          pointed === undefined ? values.findLast((it) => it !== null) : values[pointed];
        return (
          <span key={label}>
            <i style={{ background: `var(--${color})` }} />
            {label} <strong>{typeof value === 'number' ? format(value) : NO_VALUE}</strong>
          </span>
        );
      })}
    </div>
  );
  const isEmpty = lines.every(({ values }) => values.every((value) => value === null));
  return (
    <Card title={title} tools={legend}>
      <div ref={host} className="chart" role="img" aria-label={`${title} over time`}>
        {isEmpty && <p className="muted">No samples in this range yet</p>}
      </div>
    </Card>
  );
}

/** uPlot breaks a line at null and continues it over undefined: one late sample is no outage. */
function bridged(value: number | null, i: number, all: Line['values']): number | null | undefined {
  return value === null && all[i - 1] !== null && all[i + 1] !== null ? undefined : value;
}

function sizeOf(element: HTMLElement): { width: number; height: number } {
  return { width: element.clientWidth, height: element.clientHeight };
}

function optionsOf(
  { lines, format, isDuration }: ChartProps,
  element: HTMLElement,
  onPoint: (position: number | undefined) => void,
): Plot.Options {
  const axis = { stroke: colorOf('muted', element), font: AXIS_FONT, ticks: { show: false } };
  return {
    ...sizeOf(element),
    padding: [8, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'page' } },
    scales: { y: { range: (_plot, _min, max) => [0, Math.max((max ?? 0) * 1.1, 1)] } },
    axes: [
      { ...axis, size: 26, space: 80, incrs: TIME_STEPS, grid: { show: false }, values: timeTicks },
      {
        ...axis,
        size: 64,
        space: 36,
        ...(isDuration && { incrs: [1, 2, ...TIME_STEPS, ...DAY_STEPS] }),
        grid: { stroke: colorOf('border', element), width: 1 },
        values: (_plot, ticks) => ticks.map(format),
      },
    ],
    series: [
      {},
      ...lines.map(({ color }) => {
        const stroke = colorOf(color, element);
        const fill = stroke.replace('rgb(', 'rgba(').replace(')', ', 0.07)');
        return {
          stroke,
          fill,
          width: 1.75,
          points: { show: false, size: 4, filter: isolatedPoints },
        };
      }),
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)] },
  };
}

function timeTicks(_plot: Plot, ticks: number[]): string[] {
  const end = ticks.some((tick) => tick % 60 !== 0) ? 19 : 16;
  return ticks.map((tick) => formatTime(tick * 1000).slice(11, end));
}

/** The samples that have no neighbour, and so no line. */
function isolatedPoints(plot: Plot, series: number): number[] {
  const values = Array.from<number | null | undefined>(plot.data[series] ?? []);
  const has = (i: number): boolean => typeof values[i] === 'number';
  return values.flatMap((_value, i) =>
    has(i) && ![-2, -1, 1, 2].some((step) => has(i + step)) ? [i] : [],
  );
}

/** A canvas cannot resolve `light-dark()`, but an element can. */
function colorOf(name: string, element: HTMLElement): string {
  const probe = element.appendChild(document.createElement('span'));
  probe.style.color = `var(--${name})`;
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}
