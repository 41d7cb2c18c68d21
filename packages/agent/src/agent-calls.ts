// Handles the calls that servers forward to this agent by method name, such as `agent.monitor`.
import type { AgentAnswerer } from "@steppe/api";
import { type AgentArguments, type AgentControls, answerOfAgent } from "@steppe/http";

export function createAgentAnswerer(controls: () => AgentControls): AgentAnswerer {
  return (method, args, signal) => answerOfAgent(controls(), method, argumentsOf(args), signal);
}

function argumentsOf(text: string): AgentArguments {
  const value: unknown = text === "" ? {} : JSON.parse(text);
  return typeof value === "object" && value !== null ? (value as AgentArguments) : {};
}
