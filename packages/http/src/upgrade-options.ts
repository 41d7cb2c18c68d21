// Java's client offers to switch to HTTP/2 with each request. Only websockets are upgraded; other offers are ignored.
import { IncomingMessage, type ServerOptions } from "node:http";

/** The options of an HTTP server on this version of Node. */
export function upgradeOptions(nodeVersion: string): ServerOptions {
  const hasCallback = !/^24\.[0-8]\./.test(nodeVersion);
  return hasCallback ? { shouldUpgradeCallback: wantsWebsocket } : { IncomingMessage: WebsocketOnlyRequest };
}

function wantsWebsocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === "websocket";
}

/** Before 24.9, Node decides by the request's property `upgrade`, which its parser sets before the headers. */
class WebsocketOnlyRequest extends IncomingMessage {
  declare offersUpgrade: boolean;

  get upgrade(): boolean {
    return this.offersUpgrade && (this.method === "CONNECT" || wantsWebsocket(this));
  }

  set upgrade(offers: boolean) {
    this.offersUpgrade = offers;
  }
}
