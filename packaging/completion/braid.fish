# Fish completion for braid. The program supplies the candidates; without any, Fish completes a file name.
function __braid_candidates
    set --local words (commandline --current-process --tokenize --cut-at-cursor)
    set --local current (commandline --current-token --cut-at-cursor)
    set --local program (string replace --regex '^~/' "$HOME/" -- $words[1])
    set --erase words[1]
    set --local candidates ($program --complete $words (string split --max 1 = -- "$current") 2>/dev/null)
    set --local option (string match --regex -- '^--[^=]*=' "$current")
    set --query candidates[1]; and printf '%s\n' "$option"$candidates
end
complete --command braid --condition '__braid_candidates >/dev/null' --no-files --arguments '(__braid_candidates)'
