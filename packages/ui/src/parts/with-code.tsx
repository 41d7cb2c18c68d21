/** Text whose `backticked` parts are code. */
export function WithCode({ text }: { readonly text: string }) {
  return <>{text.split("`").map((part, n) => (n % 2 === 0 ? part : <code key={part}>{part}</code>))}</>;
}
