// Java's HTTP client offers an upgrade to HTTP/2 with each request. Only upgrades to websockets are accepted; a request
// with any other offer is served as an ordinary request.
import { IncomingMessage, type ServerOptions } from "node:http";

/** The HTTP server options that allow upgrades only to websockets, in the form that this Node version supports. */
export function upgradeOptions(nodeVersion: string): ServerOptions {
  const hasCallback = !/^24\.[0-8]\./.test(nodeVersion);
  return hasCallback ? { shouldUpgradeCallback: wantsWebsocket } : { IncomingMessage: WebsocketOnlyRequest };
}

function wantsWebsocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === "websocket";
}

/**
 * Before 24.9, Node decides whether to upgrade by the request's `upgrade` property. Its parser sets that before the
 * headers, so the getter checks the headers later.
 */
class WebsocketOnlyRequest extends IncomingMessage {
  declare offersUpgrade: boolean;

  get upgrade(): boolean {
    return this.offersUpgrade && (this.method === "CONNECT" || wantsWebsocket(this));
  }

  set upgrade(offers: boolean) {
    this.offersUpgrade = offers;
  }
}
