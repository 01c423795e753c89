/** The Unicode classes of RE2, reduced to the ASCII characters that topic names can have. */
import { classSet, setOf, type AsciiSet } from "./ascii-set.js";

const CATEGORIES: ReadonlySet<string> = new Set(
  "C Cc Cf Co Cs L Ll Lm Lo Lt Lu M Mc Me Mn N Nd Nl No P Pc Pd Pe Pf Pi Po Ps S Sc Sk Sm So Z Zl Zp Zs".split(" "),
);
/** The script names of RE2/J 1.8, which Kafka 4.3 uses. */
const SCRIPTS: ReadonlySet<string> = new Set(
  (
    "Arabic Armenian Avestan Balinese Bamum Batak Bengali Bopomofo Brahmi Braille Buginese Buhid Canadian_Aboriginal Carian Cham " +
    "Cherokee Common Coptic Cuneiform Cypriot Cyrillic Deseret Devanagari Egyptian_Hieroglyphs Ethiopic Georgian Glagolitic Gothic " +
    "Greek Gujarati Gurmukhi Han Hangul Hanunoo Hebrew Hiragana Imperial_Aramaic Inherited Inscriptional_Pahlavi " +
    "Inscriptional_Parthian Javanese Kaithi Kannada Katakana Kayah_Li Kharoshthi Khmer Lao Latin Lepcha Limbu Linear_B Lisu Lycian " +
    "Lydian Malayalam Mandaic Meetei_Mayek Mongolian Myanmar New_Tai_Lue Nko Ogham Ol_Chiki Old_Italic Old_Persian " +
    "Old_South_Arabian Old_Turkic Oriya Osmanya Phags_Pa Phoenician Rejang Runic Samaritan Saurashtra Shavian Sinhala Sundanese " +
    "Syloti_Nagri Syriac Tagalog Tagbanwa Tai_Le Tai_Tham Tai_Viet Tamil Telugu Thaana Thai Tibetan Tifinagh Ugaritic Unknown Vai Yi"
  ).split(" "),
);

/** Null for a name that is unknown to RE2. */
export function unicodeClass(name: string): AsciiSet | null {
  if (name === "Any") return setOf(() => true);
  if (CATEGORIES.has(name)) return classSet(`\\p{${name}}`);
  if (!SCRIPTS.has(name)) return null;
  return name === "Latin" ? classSet("A-Za-z") : name === "Common" ? classSet("^A-Za-z") : setOf(() => false);
}
