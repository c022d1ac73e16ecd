#compdef raftctl
# completion.zsh - completion of raftctl commands in zsh.
_raftctl() {
	local -a found
	found=(${(f)"$(RAFT_COMPLETE_QUOTES=1 "${words[1]}" complete \
	    "${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}" 2>/dev/null)"})
	(( ${#found} )) && compadd -- "${found[@]}" || _files
}
if [ "$funcstack[1]" = "_raftctl" ]; then
	_raftctl "$@"
else
	compdef _raftctl raftctl
fi
