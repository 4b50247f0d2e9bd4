// Refuses a wait whose event an earlier wait could take, or may have taken without the code using it.

import type { Step } from './step.ts';

/** The latest wait for an event. */
interface Waiting {
  readonly step: Step;
  readonly askedTurn: number;
}

/** The waits of one run. */
export class Waits {
  /** It grows whenever the code has done all that it can. */
  turn = 0;
  /** The latest turn in which a sleep has ended, and the latest such turn in which the code has asked for a step. */
  #wokenTurn = -1;
  #wentOnTurn = -1;
  #byEvent: Map<string, Waiting> | undefined;
  /** The waits that have given their events, which count as used if the code asks for a step by that turn. */
  #given: { readonly step: Step; readonly byTurn: number }[] = [];

  /** Sets the `refusal` of a second wait for one event. */
  onAsk(step: Step): void {
    for (const it of this.#given.splice(0)) if (this.turn <= it.byTurn) this.forget(it.step);
    if (this.#wokenTurn === this.turn) this.#wentOnTurn = this.turn;
    const { events } = step.asked;
    if (events === undefined) return;
    const byEvent = (this.#byEvent ??= new Map<string, Waiting>());
    const event = events.find((it) => byEvent.has(it));
    if (event === undefined)
      for (const it of events) byEvent.set(it, { step, askedTurn: this.turn });
    else
      step.refusal = `the earlier wait "${byEvent.get(event)!.step.name}" can take its event "${event}". In place of Promise.race, use the option timeout or a list of events. Parallel branches need an event each`;
  }

  /** The code gets the outcome of a step. */
  onDeliver(step: Step): void {
    const { error, taken } = step.record!;
    // A `Promise.all` that fails drops the events that it has got.
    if (error !== undefined) this.#given = [];
    if (step.kind === 'sleep') this.#wokenTurn = this.turn;
    const waiting = this.#waitingOf(step);
    if (waiting === undefined) return;
    if (taken === undefined) return this.forget(step);
    // If the code has gone on after a sleep, the wait may have lost a race against it.
    this.#given.push({
      step,
      byTurn: waiting.askedTurn >= this.#wentOnTurn ? Infinity : this.turn,
    });
    step.promise.onRead = () => this.forget(step);
  }

  /** For a wait that keeps no event from a later one. */
  forget(step: Step): void {
    if (this.#waitingOf(step)) for (const event of step.asked.events!) this.#byEvent!.delete(event);
  }

  #waitingOf(step: Step): Waiting | undefined {
    const waiting = step.kind === 'wait' ? this.#byEvent?.get(step.asked.events![0]!) : undefined;
    return waiting?.step === step ? waiting : undefined;
  }
}
