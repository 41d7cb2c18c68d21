import { type Answers, askRegions, metaOf, type RegionsAsked } from "@steppe/federation";
import { compareText, own, type Service, setOwn } from "@steppe/model";
import { type FuzzyMatch, QueryOptions, type SearchDefinition, type SearchRequest } from "@steppe/proto";
import { byCloseness, MATCHES_MAX } from "../resources/search.ts";

type Listed<T> = Record<string, { Values: T[] }>;

interface Found<T> {
  readonly Matches: Listed<T>;
  readonly Truncations: Record<string, boolean>;
}

/** As many matches of each context as a search of one region gives, the best of all regions. */
export function createSearchOfAll(regions: RegionsAsked): Service<SearchDefinition> {
  const query = ({ Query }: SearchRequest) => Query ?? QueryOptions.create();
  return {
    async prefix(request, call) {
      const found = await askRegions(regions, query(request), call, (region, Query, held) =>
        regions.route(region).search.prefix({ ...request, Query }, held),
      );
      return { ...merged<string>(found, compareText), Meta: metaOf(found) };
    },
    async fuzzy(request, call) {
      const found = await askRegions(regions, query(request), call, (region, Query, held) =>
        regions.route(region).search.fuzzy({ ...request, Query }, held),
      );
      return { ...merged<FuzzyMatch>(found, byCloseness(request.Text)), Meta: metaOf(found) };
    },
  };
}

function merged<T>({ answers }: Answers<Found<T>>, compare: (a: T, b: T) => number) {
  const Matches: Listed<T> = {};
  const Regions: Listed<string> = {};
  const Truncations: Record<string, boolean> = {};
  const contexts = new Set(answers.flatMap(({ answer }) => Object.keys(answer.Truncations)));
  for (const context of contexts) {
    const found = answers.flatMap(({ region, answer }) =>
      (own(answer.Matches, context)?.Values ?? []).map((match) => ({ region, match })),
    );
    found.sort((a, b) => compare(a.match, b.match));
    const isCut = answers.some(({ answer }) => own(answer.Truncations, context) === true);
    setOwn(Truncations, context, isCut || found.length > MATCHES_MAX);
    if (found.length === 0) continue;
    const shown = found.slice(0, MATCHES_MAX);
    setOwn(Matches, context, { Values: shown.map(({ match }) => match) });
    setOwn(Regions, context, { Values: shown.map(({ region }) => region) });
  }
  return { Matches, Regions, Truncations };
}
