# fish completion for @program@
function __@program@_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l typed (string escape -- $words) "$current"
    set -l option (string match -r -- '^--[^=]*=' "$current")
    set -l value (string replace -r -- '^--[^=]*=' '' "$current")
    set -l program (string replace -r '^~' $HOME -- $words[1])
    for line in ($program __complete "$typed" </dev/null 2>/dev/null || echo :files)
        switch $line
            case :files
                set line (__fish_complete_path "$value")
            case :directories
                set line (__fish_complete_directories "$value")
        end
        string join -- \n "$option"$line
    end
end
complete -c @program@ -f -a '(__@program@_complete)'
