#!/bin/sh
# test_timeline_page.sh: the important parts of the timeline page are visible in
# a real browser, at desktop width and at phone width.
# long: needs a browser
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

name="the timeline page is readable in a browser"
# The wrapper in usr/bin works only if the package is installed.
PATH=$unpacked/usr/lib/chromium:$PATH
needs_programs "$name" chromedriver chromium-headless-shell
# With the pipe, the browser exits when its driver is killed.
flags='--headless --disable-gpu --disable-quic --disable-dev-shm-usage
    --no-first-run --disable-background-networking --disable-component-update
    --disable-sync --remote-debugging-pipe'
if [ "$(id -u)" = 0 ]; then
	flags="$flags --no-sandbox" # Chromium's sandbox refuses to run as root
elif ! unshare -U true 2>/dev/null; then
	skip "$name" "needs user namespaces"
	end
fi

lab -n 3 -- --election 2s
for _ in 1 2; do
	raftctl -t 20s wait healthy
	raftlab kill "$(leader)"
	raftctl -t 20s put k v
	raftlab ps | jq -r 'select(.running | not).id' | xargs raftlab start
done
raftlab timeline -j >"$T/run.json"
raftlab timeline --html "$T/page.html" "$RAFT_LAB" "$T/run.json"

chromedriver --port=0 >"$T/driver" 2>&1 &
child $!
port() {
	sed -n 's/.*started successfully on port \([0-9]*\).*/\1/p' "$T/driver"
}
wait_for 30 sh -c 'grep -q "successfully on port" "$1"' _ "$T/driver"
# ask PATH JSON: send a request to the driver and print the returned value.
ask() {
	curl -sS --noproxy '*' -H 'Content-Type: application/json' -d "$2" \
	    "http://127.0.0.1:$(port)/session$1" | jq -cS .value
}
# shellcheck disable=SC2086 # words
ask "" "$(printf '%s\n' $flags "--user-data-dir=$T/profile" | jq -Rn \
    --arg binary "$(command -v chromium-headless-shell)" '{capabilities:
    {alwaysMatch: {browserName: "chrome-headless-shell",
    "goog:chromeOptions": {$binary, args: [inputs]}}}}')" \
    >"$T/session"
if ! ok "the browser starts" jq_true .sessionId "$T/session"; then
	show "$T/session" "$T/driver"
	end
fi
session=$(jq -r .sessionId "$T/session")

# Measure positions in the window, in pixels.
cat >"$T/look.js" <<'END'
const box = e => e.getBoundingClientRect();
const runs = [...document.querySelectorAll('.run')].map(box);
const chart = document.querySelector('.chart');
const pins = [...chart.querySelectorAll('.pin')];
const pin = box(pins[0]);
const bars = [...chart.querySelectorAll('.lane .none')];
const seen = document.elementFromPoint(pin.x + pin.width / 2, pin.y + 11);
return {
	sideways: document.documentElement.scrollWidth > innerWidth,
	beside: runs[0].top == runs[1].top && runs[0].right < runs[1].left,
	below: runs[0].bottom < runs[1].top,
	pins: pins.length >= 2 && pins.every((p, i) =>
	    p.textContent == String.fromCharCode(65 + i)),
	in_sight: pin.left >= 0 && pin.right <= innerWidth && seen == pins[0],
	at_the_gap: pins.every((p, i) => Math.abs(box(p).left + 11 -
	    box(bars[i]).left) < 2),
	first_screen: pin.bottom < innerHeight,
	letters: Math.min(...[...document.querySelectorAll('b,p,li,em')].map(e =>
	    parseFloat(getComputedStyle(e).fontSize))) >= 12,
	fetched: performance.getEntriesByType('resource').length,
};
END
look() { # WIDTH HEIGHT
	ask "/$session/goog/cdp/execute" '{"cmd":
	    "Emulation.setDeviceMetricsOverride","params":{"width":'"$1"',
	    "height":'"$2"',"deviceScaleFactor":1,"mobile":false}}' >/dev/null
	ask "/$session/url" "{\"url\":\"file://$T/page.html\"}" >/dev/null
	ask "/$session/execute/sync" "$(jq -Rs '{script: ., args: []}' \
	    "$T/look.js")"
}
is "a wide page shows two runs side by side and marks each lost leader" \
    "$(look 1200 900)" '{"at_the_gap":true,"below":false,"beside":true,'\
'"fetched":0,"first_screen":true,"in_sight":true,"letters":true,'\
'"pins":true,"sideways":false}'
is "a narrow page shows the second run below the first" \
    "$(look 390 844)" '{"at_the_gap":true,"below":true,"beside":false,'\
'"fetched":0,"first_screen":true,"in_sight":true,"letters":true,'\
'"pins":true,"sideways":false}'
curl -sS --noproxy '*' -X DELETE \
    "http://127.0.0.1:$(port)/session/$session" >/dev/null

end
