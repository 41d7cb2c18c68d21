// Follows redirects on Node. A browser does so itself.
import { KEY_HEADER } from "./headers.ts";
import { bytesOf, readChunks } from "./http.ts";
import type { HttpRequest, HttpResponse, Transport } from "./transport.ts";
import { isStreamed } from "./transports.ts";

const REDIRECTS_MAX = 10;
/** Any other header may be a credential, such as that of a company's gateway. */
const HARMLESS = [KEY_HEADER, "accept", "content-type", "traceparent", "tracestate"];

/**
 * A request with credentials stays at `home`. Sent on without them, it would be refused for no visible reason, or get a
 * list with less in it. So the redirect is its answer, with a text that says what to do.
 */
export function followingRedirects(home: URL, hasCertificate: boolean, sendTo: (url: URL) => Transport): Transport {
  const sendHome = sendTo(home);
  function objection({ method, body, headers = {} }: HttpRequest, status: number, from: URL, to: URL): string {
    if (to.protocol !== "https:" && to.protocol !== from.protocol) return "it is not HTTPS";
    const hasSecrets = hasCertificate || Object.keys(headers).some((name) => !HARMLESS.includes(name));
    if (to.origin !== home.origin && hasSecrets) return "credentials are not sent to another origin";
    if (status < 307 && method !== "GET" && method !== "HEAD") return `status ${status} would turn a write into a read`;
    return isStreamed(body) ? "an upload cannot be sent again" : "";
  }
  return async (request) => {
    let response: HttpResponse = await sendHome(request);
    for (let [count, from] = [1, `${home.origin}${request.url}`]; ; count++) {
      const { status, headers } = response;
      const location = [301, 302, 303, 307, 308].includes(status) && headers.location?.toString();
      if (!location || !URL.canParse(location, from)) return response;
      await readChunks(response.body);
      const to = new URL(location, from);
      const why = count > REDIRECTS_MAX ? "there are too many" : objection(request, status, new URL(from), to);
      const text = `did not follow the redirect to ${to.origin}${to.pathname}: ${why}. Check the agent's address.`;
      if (why !== "") return { status, headers: { location }, body: bytesOf([new TextEncoder().encode(text)]) };
      response = await (to.origin === home.origin ? sendHome : sendTo(to))({
        ...request,
        url: to.pathname + to.search,
      });
      from = to.href;
    }
  };
}
