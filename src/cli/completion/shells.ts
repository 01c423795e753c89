/**
 * The shell completion scripts. Each passes the line up to the cursor to `kontiki __complete` and reads the output: a
 * first line of "words", "files" or "folders", then one line per candidate. Users keep these scripts across upgrades,
 * so this protocol must not change.
 */
import type { Candidate } from "./cursor-context.js";
import { splitWords } from "./split-words.js";

export type Shell = "bash" | "zsh" | "fish";

/**
 * `eval` expands only the command name, which may be an alias or start with a tilde. bash on macOS has no `compopt`.
 */
const BASH = `# Completion of kontiki for bash. In ~/.bashrc: eval "$(kontiki completion bash)"
_kontiki() {
  local line=\${COMP_LINE:0:COMP_POINT} replaced=$2 kind= word
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r word; do COMPREPLY+=("$word"); done
  } < <(eval "$1"' __complete -- bash "$line" "$replaced"' 2>/dev/null)
  case $kind in
    files) compopt -o default 2>/dev/null ;;
    folders) compopt -o dirnames 2>/dev/null ;;
  esac
  return 0
}
if type compopt >/dev/null 2>&1; then complete -F _kontiki kontiki; else complete -o default -F _kontiki kontiki; fi
`;

const ZSH = `#compdef kontiki
# Completion of kontiki for zsh. In ~/.zshrc: eval "$(kontiki completion zsh)"
_kontiki() {
  local line="\${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX"
  local -a answer candidates
  answer=("\${(@f)$(eval "$words[1]"' __complete -- zsh "$line"' 2>/dev/null)}")
  candidates=("\${(@)answer[2,-1]}")
  case $answer[1] in
    files) compset -P '--[^=]#='; _files ;;
    folders) compset -P '--[^=]#='; _files -/ ;;
    words) _describe kontiki candidates ;;
  esac
}
if [[ $funcstack[1] == _kontiki ]]; then
  _kontiki "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
  compdef _kontiki kontiki
fi
`;

const FISH = `# Completion of kontiki for fish. In ~/.config/fish/config.fish: kontiki completion fish | source
function __kontiki_complete
    set -l words (commandline -opc)
    set -l line (commandline -pc | string collect)
    set -l answer ($words[1] __complete -- fish "$line" 2>/dev/null)
    set -l token (commandline -ct)
    set -l option (string match -r -- '^--[^=]+=' "$token")
    set -l path (string replace -r -- '^--[^=]+=' '' "$token")
    switch "$answer[1]"
        case files
            string replace -r -- '^' "$option" (__fish_complete_path "$path")
        case folders
            string replace -r -- '^' "$option" (__fish_complete_directories "$path")
        case words
            string join -- \\n $answer[2..]
    end
end
complete -c kontiki -e
complete -c kontiki -f -a '(__kontiki_complete)'
`;

export const SCRIPTS: { readonly [shell in Shell]: string } = { bash: BASH, zsh: ZSH, fish: FISH };

export interface Request {
  readonly shell: Shell;
  /** The command line up to the cursor. */
  readonly line: string;
  /** The suffix of the line that bash will replace. bash also starts a new word after `=`, `:` and an opening quote. */
  readonly replaced: string;
}

/**
 * Any client can create a group whose name has control characters, which could end the line or control the terminal.
 */
const isPrintable = ({ word }: Candidate): boolean => word !== "" && !/\p{Cc}/u.test(word);

/** @param candidates complete words that start with the partial word at the cursor */
export function candidateLines(request: Request, candidates: readonly Candidate[]): readonly string[] {
  const printable = candidates.filter(isPrintable);
  if (request.shell === "bash") return printable.flatMap(({ word }) => forBash(request, word));
  return printable.map(({ word, description }) => {
    const [name, separator] = request.shell === "zsh" ? [word.replace(/[\\:]/g, "\\$&"), ":"] : [word, "\t"];
    return description === undefined ? name : `${name}${separator}${description}`;
  });
}

/** Escapes a candidate for bash, which unlike the other shells inserts it verbatim. */
function forBash({ line, replaced }: Request, word: string): readonly string[] {
  const kept = splitWords(line.slice(0, line.length - replaced.length));
  const rest = word.slice(kept.words.at(-1)?.length ?? 0);
  if (kept.isQuoted) return /["'`$\\!]/.test(rest) ? [] : [rest];
  return [rest.replace(/[^\p{L}\p{N}_.,+%/@=:-]/gu, "\\$&")];
}
