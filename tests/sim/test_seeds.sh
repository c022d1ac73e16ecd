#!/bin/sh
# test_seeds.sh: the first seeds of each profile of the simulator pass.
# check: `make sim` takes minutes, and this shows a broken simulation early
. "$(dirname "$0")/../common/lib.sh"

sim=$build/tests/sim/sim
ok "the simulator lists its profiles" "$sim" --profiles
profiles=$(cat "$T/tap.out")
for profile in $profiles; do
	ok "two seeds of the profile $profile pass" \
	    "$sim" --seeds 1..2 --profile "$profile" --quiet --no-shrink --twice 0
	like "both have run" "$(cat "$T/tap.out")" "*seeds 2 failed 0 *"
done
ok "appends with the option fit never make a full group delete records" \
    "$sim" --seeds 1..6 --set streams=1 --set fit_bytes=30000 --set plots=0 \
    --quiet --no-shrink --twice 0
ok "a write with if_seq needs a stored success of the earlier one" \
    "$sim" --seeds 1..6 --set streams=0 --set plots=0 --set ordered=1 \
    --set session_ppm=900000 --quiet --no-shrink --twice 0
ok "full tables of leases and lock places refuse what the model refuses" \
    "$sim" --seeds 1..6 --set streams=0 --set plots=0 --set lockers=12 \
    --set leases=8 --set lease_limit=4 --set place_limit=3 \
    --quiet --no-shrink --twice 0
end
