// Refuses a wait whose event an earlier wait could take, or may have taken, without the code seeing it.

import type { Step } from './step.ts';

/** The latest wait for an event. */
interface Waiting {
  readonly step: Step;
  readonly askedTurn: number;
  /** The turn in which it has ended, if the code had gone on without it by then. */
  lateTurn: number | undefined;
}

/** The waits of one run. */
export class Waits {
  /** It grows whenever the code has done all that it can. */
  turn = 0;
  /** The latest turn in which the code has asked for a step. */
  #askedTurn = 0;
  #byEvent: Map<string, Waiting> | undefined;
  #late: Waiting | undefined;

  /** Sets the `refusal` of a second wait for one event. */
  onAsk(step: Step): void {
    // The code acts on the event that it has just got.
    if (this.#late?.lateTurn === this.turn) this.#remove(this.#late.step);
    this.#askedTurn = this.turn;
    const { events } = step.asked;
    if (events === undefined) return;
    const byEvent = (this.#byEvent ??= new Map());
    const event = events.find((it) => byEvent.has(it));
    if (event === undefined) {
      const waiting = { step, askedTurn: this.turn, lateTurn: undefined };
      for (const it of events) byEvent.set(it, waiting);
    } else
      step.refusal = `the earlier wait "${byEvent.get(event)!.step.name}" can take its event "${event}". In place of Promise.race, use the option timeout or a list of events, and await a wait before you start further steps. Parallel branches need an event each`;
  }

  /** The code gets the outcome of a wait. */
  onDeliver(step: Step): void {
    const waiting = this.#byEvent?.get(step.asked.events![0]!);
    if (waiting?.step !== step) return;
    if (waiting.askedTurn === this.#askedTurn || step.record!.taken === undefined)
      this.#remove(step);
    else (this.#late = waiting).lateTurn = this.turn;
  }

  /** For a wait that will take no event. */
  forget(step: Step): void {
    if (this.#byEvent?.get(step.asked.events![0]!)?.step === step) this.#remove(step);
  }

  #remove(step: Step): void {
    for (const event of step.asked.events!) this.#byEvent!.delete(event);
    this.#late = undefined;
  }
}
