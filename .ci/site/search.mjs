/** Search runs in the browser. VitePress sends these functions there as source text, so they must be self-contained. */

/** Drops the filler words of a question, and maps "rotate", "rotating" and "rotation" to the same term. */
function processTerm(word) {
  const term = word.toLowerCase();
  if (/^(an?|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|our|the|to|we|what|why|with)$/.test(term)) return null;
  return term
    .replace(/(?<=...)ies$/, "y")
    .replace(/(?<=..[^s])s$/, "")
    .replace(/(?<=....)(ing|ion|ed|e)$/, "");
}

/** Ranks task pages above the reference, and the reference above pages for contributors. */
function boostDocument(id) {
  if (/\/(internals|github)\/|\/changelog/.test(id)) return 0.3;
  return id.includes("/reference/") ? 0.6 : 1;
}

export const search = {
  provider: "local",
  options: {
    detailedView: true,
    miniSearch: {
      options: { processTerm },
      searchOptions: {
        boostDocument,
        fuzzy: (term) => (term.length > 6 ? 1 : 0),
        boost: { title: 4, titles: 2, text: 1 },
      },
    },
  },
};
