# completion.fish - completion of raftctl commands in fish.
function __raftctl_complete
	set -l words (commandline -opc)
	set -l current (commandline -ct | string unescape)
	set -lx RAFT_COMPLETE_QUOTES 1
	command $words[1] complete $words[2..-1] "$current" 2>/dev/null |
	    string match "*"
	or __fish_complete_path (commandline -ct)
end
complete -c raftctl -f -a '(__raftctl_complete)'
