// Starts the console.

import { createRoot } from 'react-dom/client';
import 'uplot/dist/uPlot.min.css';
import { App } from './app/app.tsx';
import { followTheme } from './app/theme.ts';
import './styles/theme.css';
import './styles/layout.css';
import './styles/controls.css';
import './styles/content.css';
import './styles/timeline.css';
import './styles/jobs.css';

followTheme();
createRoot(document.querySelector('#root')!).render(<App />);
