import type { SetUp } from "@steppe/agent/set-up";
import { formatSpan } from "../../output/time.ts";

/** What a machine now is, and the commands to copy to the next ones. */
export function summaryOf({ self, isRepeat, isAuthoritative, missingServers, tokens }: SetUp): string {
  const { Name, Region, Role } = self;
  const more = `${missingServers} more ${missingServers === 1 ? "server" : "servers"}`;
  const head = `This machine is ${isRepeat ? "already" : "now"} ${Role} ${Name} of region ${Region}.`;
  const lack = Role === "server" && missingServers > 0 ? ` The region needs ${more}.` : "";
  const steps = tokens.flatMap(({ record, text }) => {
    const lasts = formatSpan(Math.round((record.ExpirationTime - record.CreateTime) / 1e9));
    const step = (purpose: string, words: string) => `${purpose}, within ${lasts}:\n  steppe ${words} ${text}`;
    if (record.Role === "operator") return step("To log in from your own computer, once", "login");
    if (record.Role === "node") return step(`To add a node to ${Region}`, "join");
    const newRegion = isAuthoritative ? [step("To start another region", "join -region NAME")] : [];
    return [step(`To add a server to ${Region}`, "join"), ...newRegion];
  });
  return steps.length === 0 ? head + lack : `${[head + lack, ...steps].join("\n\n")}\n`;
}
