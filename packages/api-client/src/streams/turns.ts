// Shares a few connections among many logs, because an agent allows 100 from one address, and a browser six.

export interface Turn {
  /** Whether the connection may stay open to follow a log. Otherwise it must end once it has read what is there. */
  readonly mayStay: boolean;
  release(): void;
}

/** A quarter of the connections never stay, so every log gets its turn. */
export class Turns {
  #free: number;
  #freeToStay: number;
  readonly #waiting: (() => void)[] = [];

  constructor(connections: number) {
    this.#free = connections;
    this.#freeToStay = Math.floor(connections * 0.75);
  }

  async take(wantsToStay: boolean): Promise<Turn> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const mayStay = wantsToStay && this.#freeToStay > 0;
    if (mayStay) this.#freeToStay--;
    const release = (): void => {
      if (mayStay) this.#freeToStay++;
      const next = this.#waiting.shift();
      if (next === undefined) this.#free++;
      else next();
    };
    return { mayStay, release };
  }
}
