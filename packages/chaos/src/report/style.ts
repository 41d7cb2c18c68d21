import { type Markup, markup } from "./markup.ts";

/** The kinds of span differ in shape as well as in colour: outlined, thin, solid, hatched. */
export const STYLE: Markup = markup`
:root {
  color-scheme: light dark;
  --ground: light-dark(#f4f5f2, #12161a);
  --sheet: light-dark(#ffffff, #1a2026);
  --line: light-dark(#dfe3dc, #2c353d);
  --ink: light-dark(#1b2420, #e6ebe8);
  --faint: light-dark(#5c6963, #94a19b);
  --good: light-dark(#12774d, #3ecf8e);
  --value: light-dark(#1f6fc4, #6cb2ff);
  --warn: light-dark(#9a5b00, #f2b451);
  --bad: light-dark(#c2362f, #ff7b72);
  --label: min(16rem, 30vw);
}
* { box-sizing: border-box; print-color-adjust: exact }
body { margin: 0; background: var(--ground); color: var(--ink); font: 15px/1.5 system-ui, "Liberation Sans", sans-serif }
main { max-width: 1400px; margin: auto; padding: 0 1rem; overflow-wrap: anywhere }
header, section { margin: 1rem 0; padding: 1rem 1.25rem; background: var(--sheet); border: 1px solid var(--line); border-radius: 10px }
header { border-left: 6px solid var(--tone) }
h1 { margin: 0; font-size: 1.5rem; font-weight: 400 }
h1 strong { margin-right: .5rem }
h2 { margin: 0 0 .25rem; font-size: 1.1rem }
p { margin: .4rem 0 }
a { color: var(--value) }
code, pre { font: .9em/1.5 ui-monospace, "Liberation Mono", monospace }
pre { padding: .75rem; background: var(--ground); border-radius: 6px; white-space: pre-wrap }
summary { cursor: pointer }
table { width: 100%; min-width: 40rem; border-collapse: collapse; font-variant-numeric: tabular-nums }
th, td { padding: .35rem 1.25rem .35rem 0; text-align: left; vertical-align: top }
th { color: var(--faint); font-size: .83rem; font-weight: 500; white-space: nowrap }
td { min-width: 6rem; border-top: 1px solid var(--line); white-space: pre-wrap }
section td:first-child { min-width: var(--label) }
td .witnesses { margin: .1rem 0 .4rem; padding-left: 1.4rem; font-size: .9em }
.cycle { display: flex; flex-wrap: wrap; align-items: center }
.cycle svg { max-width: 100%; fill: var(--ink); font-size: 13px; text-anchor: middle; dominant-baseline: central }
.cycle circle { fill: var(--sheet); stroke: var(--ink) }
.cycle path { fill: none; stroke: var(--bad); stroke-width: 1.5 }
.cycle .rw { stroke-dasharray: 5 3 }
.cycle polygon { fill: var(--bad) }
td p { margin: 0; color: var(--tone) }
strong { color: var(--tone); white-space: nowrap }
.passed, .held { --tone: var(--good) }
.violated { --tone: var(--bad) }
.error, .interrupted, .unchecked { --tone: var(--warn) }
.faint { color: var(--faint) }
.note { padding-left: .6rem; border-left: 3px solid var(--warn); white-space: pre-wrap }
.logs { margin: 0; padding: 0; columns: 24rem; list-style: none }
.merged { max-height: 80vh; overflow-y: auto; font: 12.5px/1.5 ui-monospace, "Liberation Mono", monospace }
.merged div { content-visibility: auto; contain-intrinsic-size: auto 950px }
.merged p { display: grid; grid-template-columns: 9ch min(30ch, 25%) 1fr; gap: 2ch; margin: 0; white-space: pre-wrap }
.merged span:first-child { text-align: right }
.of-line span:not(:last-child) { color: var(--faint) }
.of-step { background: color-mix(in srgb, var(--warn) 20%, var(--sheet)); font-weight: 600 }
.of-proof { background: color-mix(in srgb, var(--bad) 15%, var(--sheet)); font-weight: 600 }
.of-task { color: var(--value); font-weight: 600 }
.of-client { color: var(--warn) }
.scroll { overflow-x: auto }

.legend, .legend > span { display: flex; flex-wrap: wrap; align-items: center; gap: .4rem; font-size: .85rem }
.legend { column-gap: 1.25rem; margin-bottom: .5rem }
.legend > :last-child { margin-left: auto }
.legend i { width: 26px; height: 16px }
.timeline { width: calc(var(--label) + (100% - var(--label)) * var(--zoom)); padding-right: 1.5rem; overflow: clip; isolation: isolate; font-size: 13px }
.group { border-top: 1px solid var(--line) }
.group h3, .label { position: sticky; left: 0; z-index: 3; overflow: hidden; background: var(--sheet); white-space: nowrap; text-overflow: ellipsis }
.group h3 { width: fit-content; min-width: calc(var(--label) - 1rem); max-width: 70vw; margin: 0; padding-top: 4px; font-size: inherit }
.lane { display: grid; grid-template-columns: var(--label) minmax(0, 1fr) }
.label { margin-right: 1rem; align-content: center; padding-bottom: 6px; color: var(--faint) }
.track { position: relative; min-height: 22px; margin-bottom: 6px }
.track svg { position: relative; display: block; width: 100%; height: 52px; overflow: visible }
.track path { stroke: var(--value); stroke-width: 2px; vector-effect: non-scaling-stroke }
.chart .is-ok { stroke: var(--good) }
.chart .is-failed { stroke: var(--faint) }
.chart .is-unknown { stroke: var(--warn) }
.chart .marks.is-ok { stroke-width: 4px; stroke-linecap: round }
.chart .marks.is-failed { stroke-width: 4px; stroke-linecap: square }
.chart .marks.is-unknown { stroke-width: 2px }
.chart .rate { fill: none; stroke-width: 1.5px }
.chart .rate.is-failed { stroke-dasharray: 5 3 }
.chart .rate.is-unknown { stroke-dasharray: 1.5 2.5 }
.track .chart { border-bottom: 1px solid var(--line) }
.key { width: 18px; height: 18px }
.moment { position: absolute; z-index: 2; width: 3px; height: 100%; margin-left: -1px; background: var(--value) }
.moment.lost { background: var(--bad) }
.moment.replaced { width: 14px; margin-left: -7px; background: var(--ink); clip-path: polygon(50% 0, 100% 50%, 50% 100%, 0 50%) }
.moment.restarted { top: -4px; width: 10px; height: 8px; margin-left: -5px; background: var(--ink); clip-path: polygon(0 0, 100% 0, 50% 100%) }
.bands div { position: absolute; z-index: -1; top: 22px; height: 1000rem; background: color-mix(in srgb, var(--warn) 7%, var(--sheet)) }
.axis { display: none }
.tick { position: absolute; top: 22px; height: 1000rem; border-left: 1px solid var(--line) }
.tick span { position: absolute; top: -22px; translate: -50%; color: var(--faint); white-space: nowrap }
@media (max-width: 800px) { .tick:not(:nth-child(3n + 1)) span { display: none } }
.span { position: absolute; height: 100%; min-width: 3px; container-type: inline-size }
.span b { position: sticky; left: var(--label); display: block; width: fit-content; max-width: 100%; padding: 0 5px; overflow: hidden; font-weight: 500; line-height: 22px; white-space: nowrap; text-overflow: ellipsis }
@container (max-width: 48px) { .span:not([style*="--level"]) b { opacity: 0; padding: 0 } }
@container (max-width: 26px) { .span b { opacity: 0; padding: 0 } }
.fault { background: color-mix(in srgb, var(--warn) 20%, var(--sheet)); box-shadow: inset 0 0 0 1px var(--warn) }
.passing { background: linear-gradient(var(--good) 0 0) center / 100% 4px no-repeat }
.passing b { opacity: 0 }
.failing { z-index: 2; background: var(--bad); color: var(--sheet) }
.value { background: linear-gradient(to top, color-mix(in srgb, var(--value) 25%, var(--sheet)) var(--level, 100%), var(--sheet) 0); box-shadow: inset 1px -1px var(--value) }
.unknown { z-index: 1; background: repeating-linear-gradient(-45deg, var(--faint) 0 10%, var(--sheet) 0 50%) 0 0 / 6px 6px }
.idle { background: var(--ground); box-shadow: inset 1px -1px var(--faint) }
.errors { background: var(--ground); box-shadow: inset 2px -1px var(--bad) }
.witness { z-index: 2; min-width: 6px; translate: -3px; border-radius: 3px; background: var(--bad) }
.caption { position: absolute; padding: 0 9px; overflow: hidden; line-height: 22px; white-space: nowrap; text-overflow: ellipsis }
.unknown b { margin: 3px 0; background: var(--sheet); line-height: 16px }
`;
