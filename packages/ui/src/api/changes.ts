// One event stream for all that a page shows. Browsers keep six connections to a host, for all tabs together: so each tab
// has one, and none while it is hidden.

import { computed, signal } from "@preact/signals";
import { type EventLine, openEvents, type StreamEvent } from "@steppe/api-client";
import { copies } from "./read.ts";
import { agentLostSince, refreshRegionStates, unreachableNames } from "./region-states.ts";
import { api, token } from "./request.ts";

export interface Follower {
  /** `Job`, or `Job:web` for what is about that job alone. */
  readonly topics: readonly string[];
  /** Undefined: all of them. */
  readonly region: string | undefined;
  /** Something of it has changed, or may have while nobody looked. */
  changed(): void;
}

/** A topic about one thing alone. One whose ID has a colon cannot be asked for so, and all of them are. */
export function eventTopic(topic: string, id: string): string {
  return id.includes(":") ? topic : `${topic}:${id}`;
}

const isOpen = signal<boolean | undefined>(undefined);
/** Whether changes are heard of as they happen; undefined where nothing is to be heard of. */
export const isLive = computed(() => agentLostSince.value === undefined && isOpen.value);

const AGAIN_MS = 2000;
const COPY_POLL_MS = 5000;
/** The regions whose events the stream lacks. */
const unheard = new Set<string>();
const followers = new Set<Follower>();
let asked = "";
let stream = new AbortController();

/** Returns what ends it. */
export function follow(follower: Follower): () => void {
  followers.add(follower);
  queueMicrotask(adjust);
  return () => {
    followers.delete(follower);
    queueMicrotask(adjust);
  };
}

// Polls what no event can announce: the stream refuses a token that may not read every namespace, and a read can fall
// back to a copy while its region counts as reachable.
setInterval(() => {
  if (document.hidden) return;
  const silent = new Set([...unheard, ...copies.value.keys()]);
  for (const { region, changed } of followers)
    if (isOpen.value === false || (region === undefined ? silent.size > 0 : silent.has(region))) changed();
}, COPY_POLL_MS);

unreachableNames.subscribe(() => {
  for (const { changed } of followers) changed();
});

document.addEventListener("visibilitychange", adjust);
token.subscribe(reopen);
// A connection to an agent that was lost may stay open, and carry nothing.
agentLostSince.subscribe((sinceMs) => sinceMs === undefined && reopen());

function reopen(): void {
  stream.abort();
  asked = "";
  adjust();
}

/** Opens another stream when other things are to be followed. */
function adjust(): void {
  const topics = [...new Set([...followers].flatMap((it) => it.topics))].sort();
  const wanted = document.hidden ? "" : topics.join("&");
  if (wanted === asked) return;
  asked = wanted;
  stream.abort();
  stream = new AbortController();
  isOpen.value = wanted === "" ? undefined : false;
  if (wanted !== "") void read(topics, stream.signal);
}

async function read(topics: readonly string[], signal: AbortSignal): Promise<void> {
  const query = { region: "*", namespace: "*", index: "now", payload: false, topic: topics };
  while (!signal.aborted) {
    try {
      const { lines } = await openEvents(api.with({ signal }), query);
      isOpen.value = true;
      // What happened since the page was loaded, or while there was no stream.
      for (const { changed } of followers) changed();
      for await (const line of lines) take(line);
    } catch (error) {
      if (signal.aborted) return;
      console.warn("the event stream failed; reconnecting", error);
    }
    if (signal.aborted) return;
    isOpen.value = false;
    await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
  }
}

function take({ Region = "", Missing: why, Events = [] }: EventLine): void {
  const isBack = why === undefined && unheard.delete(Region);
  if (isBack || (why !== undefined && !unheard.has(Region))) refreshRegionStates();
  if (why !== undefined) unheard.add(Region);
  for (const { topics, region, changed } of followers) {
    if (region !== undefined && region !== Region) continue;
    if (isBack || why !== undefined || topics.some((topic) => Events.some((event) => isAbout(event, topic)))) changed();
  }
}

function isAbout({ Topic, Key, FilterKeys }: StreamEvent, topic: string): boolean {
  const colon = topic.indexOf(":");
  if (colon < 0) return topic === Topic;
  const key = topic.slice(colon + 1);
  return topic.slice(0, colon) === Topic && (Key === key || FilterKeys?.includes(key) === true);
}
