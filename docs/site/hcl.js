// mdBook's highlighter does not know HCL.
hljs.registerLanguage("hcl", () => ({
  aliases: ["terraform"],
  keywords: { keyword: "for in if", literal: "true false null" },
  contains: [
    hljs.HASH_COMMENT_MODE,
    hljs.QUOTE_STRING_MODE,
    hljs.NUMBER_MODE,
    { className: "keyword", begin: /^ *\w+(?=( "[^"\n]*")* \{)/ },
  ],
}));
document.querySelectorAll("code.language-hcl, code.language-terraform").forEach((block) => hljs.highlightBlock(block));
