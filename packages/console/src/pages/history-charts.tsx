// The charts of one queue or of all queues, over the time range in the address.

import type { History } from '@queen-ts/client';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { hrefWith, useAddress } from '../app/location.ts';
import { queen } from '../broker/client.ts';
import { formatCompact, formatDuration, formatRate } from '../text/format.ts';
import { Chart } from '../ui/chart.tsx';
import type { Line } from '../ui/chart.tsx';
import { Switcher } from '../ui/page.tsx';
import { Loaded, Notice } from '../ui/states.tsx';

const SAMPLE_MS = 5000;
const RANGES = [
  { param: undefined, label: '5m', seconds: 300 },
  { param: '15m', label: '15m', seconds: 900 },
  { param: '1h', label: '1h', seconds: 3600 },
  { param: '6h', label: '6h', seconds: 21_600 },
] as const;

type Figure = Exclude<keyof History['points'][number], 'timestamp'>;

/** The charts with their choice of range. Without `queue`, they cover all of the caller's queues. */
export function HistoryCharts({ queue }: { readonly queue?: string }): ReactNode {
  const { params } = useAddress();
  const range = RANGES.find(({ param }) => param === params['range']) ?? RANGES[0];
  const choices = RANGES.map(({ label, param }) => ({ label, href: hrefWith({ range: param }) }));
  return (
    <>
      <div className="section-head">
        <h2>Activity</h2>
        <Switcher look="segments" label="Time range" current={range.label} choices={choices} />
      </div>
      <Loaded query={useHistory(queue, range.seconds)}>
        {(history) => <Charts history={history} />}
      </Loaded>
    </>
  );
}

function useHistory(queue: string | undefined, rangeSeconds: number): UseQueryResult<History> {
  return useQuery({
    queryKey: ['history', queue, rangeSeconds],
    queryFn: () => queen.admin.getHistory({ queue, rangeSeconds }),
    refetchInterval: SAMPLE_MS,
    placeholderData: keepPreviousData,
  });
}

function Charts({ history }: { readonly history: History }): ReactNode {
  const { nodesMissing } = history;
  // The newest step is still open, and a rate over a fraction of it jumps.
  const points = history.points.slice(0, -1);
  const times = points.map(({ timestamp }) => Date.parse(timestamp) / 1000);
  const line = (label: string, color: Line['color'], figure: Figure): Line => ({
    label,
    color,
    values: points.map((point) => point[figure]),
  });
  const rates = [
    line('Pushed', 'accent', 'pushPerSecond'),
    line('Popped', 'blue', 'popPerSecond'),
    line('Acked', 'good', 'ackPerSecond'),
  ];
  const backlog = [line('Total', 'accent', 'pending'), line('In flight', 'blue', 'processing')];
  const lag = [line('Oldest pending message', 'warning', 'lagSeconds')];
  const failures = [
    line('Failed', 'warning', 'failPerSecond'),
    line('Dead-lettered', 'bad', 'deadLettersPerSecond'),
  ];
  return (
    <>
      {nodesMissing.length > 0 && (
        <Notice tone="warning">
          The rates leave out the requests served by node {nodesMissing.join(', ')}, which did not
          report them.
        </Notice>
      )}
      <div className="columns">
        <Chart title="Throughput" times={times} lines={rates} format={formatRate} />
        <Chart title="Lag" times={times} lines={lag} format={formatDuration} isDuration />
        <Chart title="Backlog" times={times} lines={backlog} format={formatCompact} />
        <Chart title="Failures" times={times} lines={failures} format={formatRate} />
      </div>
    </>
  );
}
