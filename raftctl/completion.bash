# completion.bash - completion of raftctl commands in bash.
_raftctl() {
	local line=${COMP_LINE:0:COMP_POINT} word= quote= kept=0 opened c i
	local -a words=()
	# Split and unquote the line without evaluating it.  COMP_WORDS has the
	# quotes, and is also split at ':' and '='.  `kept` is the length of the
	# part of the last word that bash will not replace.
	for ((i = 0; i < ${#line}; i++)); do
		c=${line:i:1}
		case $quote$c in
		\\) word+=${line:(++i):1} ;;
		\"\\)
			[[ ${line:i+1:1} != [\$\`\"\\] ]] || c=${line:(++i):1}
			word+=$c ;;
		\' | \") quote=$c opened=${#word} ;;
		\'\' | \"\") quote= ;;
		[[:blank:]])
			[ -z "$word" ] || words+=("$word")
			word= kept=0 ;;
		[:=])
			word+=$c
			[[ $COMP_WORDBREAKS != *$c* ]] || kept=${#word} ;;
		@)	# bash splits before it, and replaces it with the rest
			[[ $COMP_WORDBREAKS != *@* ]] || kept=${#word}
			word+=$c ;;
		*) word+=$c ;;
		esac
	done
	[ -z "$quote" ] || kept=$opened
	words+=("$word")
	COMPREPLY=()
	while IFS= read -r word; do
		word=${word:kept}
		case $quote in
		\') [[ $word != *\'* ]] || continue ;;
		\") [[ $word != *[\$\`\"\\!]* ]] || continue ;;
		*) [ -z "$word" ] || printf -v word %q "$word" ;;
		esac
		COMPREPLY+=("$word")
	done < <(RAFT_COMPLETE_QUOTES=1 "${words[0]}" complete "${words[@]:1}" \
	    2>/dev/null)
}
complete -o default -F _raftctl raftctl
