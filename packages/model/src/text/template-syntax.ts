/** Whether an HCL template is more than text and plain references: it has an escape, a directive or an expression. */
export function hasTemplateSyntax(text: string): boolean {
  return /\$\$\{|%\{|\$\{(?![\w.-]+\})/.test(text);
}
