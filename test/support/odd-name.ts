/** A directory's name with all of ASCII's punctuation, and the sequences that templates and URLs would expand. */
export const ODD_NAME = `!"#$%&'()*+,-.:;<=>?@[\\]^_\`{|}~ \${a}%{b}{{c}}$&%41é`;
