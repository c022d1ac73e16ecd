// load generates load for another store, through the client library of that
// store.  tests/bench/compare uses it to compare raftkit with other stores.
//
//	load -store etcd|zookeeper|redis -endpoints a,b,c -op put|get|sget|mix
//	    -clients N -time 8s -value-size N -keys N [-rate N]
//
// Each client has one open operation at a time.  For etcd there is also
// -op watch, renew and renew1, see etcdload.go.  The output is one JSON object.
//
// The build needs only packages of Debian, with GO111MODULE=off
// GOPATH=/usr/share/gocode.  Compile this file together with clienttls.go and
// the file of each store, whose first line names the package with the client
// library.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"sort"
	"strings"
	"sync"
	"time"
)

// store is a connection.  get sees all completed writes, if the store can
// guarantee that.  sget may return a stale value.
type store interface {
	put(key, value string) error
	get(key string) error
	sget(key string) error
}

// stores contains a function for each name of -store.  It connects to one
// server.
var stores = map[string]func(endpoints []string, first int) (store, error){}

// shared contains the stores whose connections can be used by several clients.
var shared = map[string]bool{}

// prepare contains functions that create the keys, for stores whose put cannot.
var prepare = map[string]func(s store, keys int, value string) error{}

// etcdOps contains functions that run the complete measurement for an -op that
// only etcd supports.
var etcdOps = map[string]func(c *config, pool []store, tallies []tally, length time.Duration){}

type config struct {
	op       string
	value    string
	keys     int
	interval time.Duration // between the operations of a client; 0: none
	from, to time.Time
}

type tally struct {
	ms     []float64
	errors int
}

func keyOf(i int) string {
	return fmt.Sprintf("%08d", i)
}

func (c *config) one(s store, rng *rand.Rand) error {
	key := keyOf(rng.Intn(c.keys))
	switch c.op {
	case "put":
		return s.put(key, c.value)
	case "sget":
		return s.sget(key)
	case "mix":
		if rng.Intn(2) == 0 {
			return s.put(key, c.value)
		}
		return s.get(key)
	default:
		return s.get(key)
	}
}

func (c *config) loop(s store, seed int64, t *tally) {
	rng := rand.New(rand.NewSource(seed))
	due := time.Now().Add(time.Duration(rng.Float64() * float64(c.interval)))
	for {
		time.Sleep(time.Until(due))
		start := time.Now()
		if start.After(c.to) {
			return
		}
		// A client that is late skips operations.
		if due = due.Add(c.interval); due.Before(start) {
			due = start
		}
		err := c.one(s, rng)
		end := time.Now()
		if start.Before(c.from) || end.After(c.to) {
			continue
		}
		if err != nil {
			t.errors++
			continue
		}
		t.ms = append(t.ms, float64(end.Sub(start).Nanoseconds())/1e6)
	}
}

func percentile(sorted []float64, p float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[int(p*float64(len(sorted)-1))]
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "load:", err)
	os.Exit(69)
}

// putAll stores each key once.
func putAll(pool []store, keys int, value string) {
	var wg sync.WaitGroup
	for i := range pool {
		wg.Add(1)
		go func(i int) {
			defer wg.Done()
			for k := i; k < keys; k += len(pool) {
				if err := pool[i].put(keyOf(k), value); err != nil {
					fail(err)
				}
			}
		}(i)
	}
	wg.Wait()
}

func main() {
	name := flag.String("store", "etcd", "etcd, zookeeper or redis")
	endpoints := flag.String("endpoints", "127.0.0.1:2379", "comma-separated")
	op := flag.String("op", "put", "put, get, sget, mix, watch, renew or renew1")
	clients := flag.Int("clients", 1, "number of clients, each with one open operation")
	conns := flag.Int("conns", 100, "maximum number of connections")
	length := flag.Duration("time", 8*time.Second, "duration, after the warm-up")
	warmup := flag.Duration("warmup", time.Second, "duration of the warm-up")
	size := flag.Int("value-size", 256, "size of a value in bytes")
	keys := flag.Int("keys", 10000, "number of keys")
	rate := flag.Int("rate", 0, "operations per second of all clients; 0: no limit")
	ready := flag.Bool("prepare", false, "create all keys and exit")
	flag.Parse()

	open := stores[*name]
	if open == nil {
		fail(fmt.Errorf("built without %s", *name))
	}
	if *conns > *clients || !shared[*name] {
		*conns = *clients
	}
	if *op == "renew1" {
		*conns = 1
	}
	list := strings.Split(*endpoints, ",")
	pool := make([]store, *conns)
	for i := range pool {
		var err error
		if pool[i], err = open(list, i); err != nil {
			fail(err)
		}
	}
	value := strings.Repeat("v", *size)
	if *ready {
		if prepare[*name] == nil {
			putAll(pool, *keys, value)
		} else if err := prepare[*name](pool[0], *keys, value); err != nil {
			fail(err)
		}
		return
	}
	// Some libraries connect in the background.  Finish the handshakes, so
	// that they cannot outlast the warm-up.
	for _, s := range pool {
		if err := s.sget(keyOf(0)); err != nil {
			fail(err)
		}
	}
	begin := time.Now().Add(*warmup)
	c := &config{*op, value, *keys, 0, begin, begin.Add(*length)}
	if *rate > 0 {
		c.interval = time.Second * time.Duration(*clients) / time.Duration(*rate)
	}
	tallies := make([]tally, *clients)
	if *op != "put" && *op != "get" && *op != "sget" && *op != "mix" {
		if *name != "etcd" || etcdOps[*op] == nil {
			fail(fmt.Errorf("-store %s does not support -op %s", *name, *op))
		}
		etcdOps[*op](c, pool, tallies, *length)
	} else {
		var wg sync.WaitGroup
		for i := range tallies {
			wg.Add(1)
			go func(i int) {
				defer wg.Done()
				c.loop(pool[i%len(pool)], int64(i), &tallies[i])
			}(i)
		}
		wg.Wait()
	}
	var all []float64
	errors := 0
	for i := range tallies {
		all = append(all, tallies[i].ms...)
		errors += tallies[i].errors
	}
	sort.Float64s(all)
	json.NewEncoder(os.Stdout).Encode(map[string]interface{}{
		"op": *op, "clients": *clients, "ops": len(all), "errors": errors,
		"ops_per_s": float64(len(all)) / length.Seconds(),
		"p50_ms":    percentile(all, .5), "p99_ms": percentile(all, .99),
		"max_ms": percentile(all, 1),
	})
}
