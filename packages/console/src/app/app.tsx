// The root: finds out who the caller is, asks for a token if the node needs one, then shows the pages.

import { QueryCache, QueryClient, QueryClientProvider, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { hasStatus, queen, token } from '../broker/client.ts';
import { Failure, Loading } from '../ui/states.tsx';
import { CallerContext } from './access.ts';
import { Shell } from './shell.tsx';
import { Gate, SignIn } from './sign-in.tsx';
import { useStore } from './store.ts';

const REFRESH_MS = 3000;
const CALLER_REFRESH_MS = 60_000;
const CACHED_MS = 60_000;
const CALLER_KEY = ['caller'];

/** The console. Each token gets a cache of its own, so that nothing read with one shows under another. */
export function App(): ReactNode {
  return <Session key={useStore(token)} />;
}

function Session(): ReactNode {
  const [queries] = useState(createQueryClient);
  return (
    <QueryClientProvider client={queries}>
      <Identified />
    </QueryClientProvider>
  );
}

function Identified(): ReactNode {
  const { data, error } = useQuery({
    queryKey: CALLER_KEY,
    // A refusal is a result, so that the form keeps its input while the query is repeated.
    queryFn: () =>
      queen.admin.getCaller().catch((caught: Error) => {
        if (hasStatus(caught, 401)) return caught;
        throw caught;
      }),
    refetchInterval: ({ state }) => (state.data === undefined ? REFRESH_MS : CALLER_REFRESH_MS),
  });
  const [lastError, setLastError] = useState(error);
  if (error !== null && error !== lastError) setLastError(error);
  if (data instanceof Error) return <SignIn refusal={token.get() === '' ? undefined : data} />;
  if (data === undefined) {
    if (lastError === null) return <Loading />;
    return (
      <Gate>
        <Failure title="This node is not serving" error={lastError} />
        <p className="muted">The console opens as soon as it does.</p>
      </Gate>
    );
  }
  return (
    <CallerContext value={data}>
      <Shell />
    </CallerContext>
  );
}

function createQueryClient(): QueryClient {
  const client: QueryClient = new QueryClient({
    queryCache: new QueryCache({
      onError(error) {
        if (hasStatus(error, 401)) void client.invalidateQueries({ queryKey: CALLER_KEY });
      },
    }),
    defaultOptions: {
      // `always`: a node on this machine is reachable while the browser thinks that it is offline.
      queries: {
        networkMode: 'always',
        retry: false,
        refetchInterval: REFRESH_MS,
        gcTime: CACHED_MS,
      },
      mutations: { networkMode: 'always' },
    },
  });
  return client;
}
