// A terminal beside a task: `terminal.html#region=eu&allocation=…&task=web`. The messages are those of the API's exec.
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import "@xterm/xterm/css/xterm.css";
import "./terminal.css";
import { api, token } from "../api/request.ts";

interface Message {
  readonly stdout?: { readonly data?: string };
  readonly stderr?: { readonly data?: string };
  readonly exited?: boolean;
  readonly result?: { readonly exit_code?: number };
}

/** The best that the task has. */
const SHELL = ["/bin/sh", "-c", "exec $(command -v bash || command -v sh)"];

const wanted = new URLSearchParams(location.hash.slice(1));
const { region = "", allocation = "", task = "" } = Object.fromEntries(wanted);
document.title = `${task} in ${region} – terminal`;

const isDark = matchMedia("(prefers-color-scheme: dark)").matches;
const theme = isDark
  ? { background: "#12161a", foreground: "#e6ebe8" }
  : { background: "#ffffff", foreground: "#1b2420", cursor: "#0f6b54", selectionBackground: "#0f6b5444" };
const terminal = new Terminal({ cursorBlink: true, fontSize: 14, lineHeight: 1.2, theme, screenReaderMode: true });
const fit = new FitAddon();
terminal.loadAddon(fit);
terminal.open(document.getElementById("page") as HTMLElement);
fit.fit();
terminal.focus();

const query = { task, tty: true, command: JSON.stringify(SHELL), ws_handshake: true };
const path = api.url("GET /v1/client/allocation/{id}/exec", { id: allocation, region, query });
const address = new URL(`..${path}`, location.href);
address.protocol = address.protocol.replace("http", "ws");
address.hash = "";
const socket = new WebSocket(address);
const send = (message: object) => {
  if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
};
const sendSize = () => send({ tty_size: { height: terminal.rows, width: terminal.cols } });

socket.onopen = () => {
  send({ version: 1, auth_token: token.value });
  sendSize();
};
socket.onmessage = ({ data }) => {
  const { stdout, stderr, exited, result } = JSON.parse(String(data)) as Message;
  for (const output of [stdout, stderr]) if (output?.data) terminal.write(fromBase64(output.data));
  if (exited) terminal.write(`\r\n[exited with code ${result?.exit_code ?? 0}]\r\n`);
};
socket.onclose = ({ code, reason }) => {
  terminal.options.disableStdin = true;
  if (code !== 1000) terminal.write(`\r\n[${reason || "connection lost"}]\r\n`);
};
terminal.onData((text) => send({ stdin: { data: toBase64(text) } }));
terminal.onResize(sendSize);
addEventListener("resize", () => fit.fit());

function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

function toBase64(text: string): string {
  return btoa(String.fromCharCode(...new TextEncoder().encode(text)));
}
