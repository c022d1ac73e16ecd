// kube.go: simulate the etcd workload of Kubernetes for a given time.
//
//	kube -endpoints A,B -time 1h -rate 1000 -compact 5m -pids FILE -memory 2000
//
// Writers create, update and delete objects.  Each write is a transaction that
// compares the last known revision.  Caches list all objects in pages at one
// revision, then watch from that revision and request progress notifications.
// After a notification, a cache is compared with a list at the same revision.
// This detects lost events, duplicate events, and notifications that overtake
// their events.  Old revisions are compacted as in the API server.  -memory
// limits the resident memory in MiB of each process whose PID is in FILE.
//
// The program prints a line every ten seconds, and "all of it" at the end if
// all checks pass.  The build needs only Debian packages, like
// tests/bench/etcdload.go.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

const (
	pods     = "/registry/pods/"
	events   = "/registry/events/" // these keys expire
	page     = 500
	writers  = 40
	each     = 250 // objects of one writer
	leaseTTL = 60
)

var writes, conflicts, retries, told, progresses, compared, rewatches int64

func fail(format string, args ...interface{}) {
	fmt.Printf("FAILED: "+format+"\n", args...)
	os.Exit(1)
}

// again pauses and returns true if the error allows a retry, as after a leader
// change or the exit of a gateway.
func again(err error) bool {
	atomic.AddInt64(&retries, 1)
	time.Sleep(100 * time.Millisecond)
	return err != rpctypes.ErrCompacted && err != rpctypes.ErrFutureRev
}

func call(f func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return f(ctx)
}

// ---- writers ---------------------------------------------------------------

type writer struct {
	c     *clientv3.Client
	rng   *rand.Rand
	revs  map[string]int64 // 0: the key does not exist
	odd   map[string]bool  // a failed write may still be applied
	value string
	lease *int64
}

// change applies op if the key has the revision known, and reads it otherwise.
func (w *writer) change(key string, known int64, op clientv3.Op) {
	var r *clientv3.TxnResponse
	err := call(func(ctx context.Context) (err error) {
		r, err = w.c.Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", known)).
			Then(op).Else(clientv3.OpGet(key)).Commit()
		return
	})
	if err != nil {
		w.odd[key] = true
		w.look(key)
		return
	}
	if !w.odd[key] && r.Succeeded != (known == w.revs[key]) {
		fail("%s: compared with %d while it was at %d: %v", key, known,
			w.revs[key], r.Succeeded)
	}
	switch {
	case !r.Succeeded:
		atomic.AddInt64(&conflicts, 1)
		now := revision(r.Responses[0].GetResponseRange().Kvs)
		if !w.odd[key] && now != w.revs[key] {
			fail("%s: a conflict shows another object", key)
		}
		w.revs[key] = now
	case op.IsDelete():
		w.revs[key] = 0
	default:
		w.revs[key] = r.Header.Revision
	}
	atomic.AddInt64(&writes, 1)
}

func revision(kvs []*mvccpb.KeyValue) int64 {
	if len(kvs) == 0 {
		return 0
	}
	return kvs[0].ModRevision
}

// look reads the revision of a key after a write with unknown outcome.
func (w *writer) look(key string) {
	for {
		var r *clientv3.GetResponse
		err := call(func(ctx context.Context) (err error) {
			r, err = w.c.Get(ctx, key)
			return
		})
		if err == nil {
			w.revs[key] = revision(r.Kvs)
			return
		}
		again(err)
	}
}

func (w *writer) once(name int) {
	key := fmt.Sprintf("%s%d/%d", pods, name, w.rng.Intn(each))
	known := w.revs[key]
	switch n := w.rng.Intn(100); {
	case n < 5 && known != 0:
		w.change(key, known, clientv3.OpDelete(key))
	case n < 10 && known != 0:
		w.change(key, known-1, clientv3.OpPut(key, w.value))
	case n < 15:
		key = fmt.Sprintf("%s%d/%d", events, name, w.rng.Int63())
		w.change(key, 0, clientv3.OpPut(key, w.value,
			clientv3.WithLease(clientv3.LeaseID(atomic.LoadInt64(w.lease)))))
		delete(w.revs, key)
	default:
		w.change(key, known, clientv3.OpPut(key, w.value))
	}
}

func (w *writer) run(name int, gap time.Duration, until time.Time) {
	next := time.Now()
	for next.Before(until) {
		time.Sleep(time.Until(next))
		w.once(name)
		next = next.Add(gap)
		if late := time.Now().Add(-time.Second); next.Before(late) {
			next = late // limit the burst of writes after a stall
		}
	}
}

// grant creates the lease that all events of the next ten seconds share.
func grant(c *clientv3.Client, lease *int64) {
	for {
		err := call(func(ctx context.Context) error {
			r, err := c.Grant(ctx, leaseTTL)
			if err == nil {
				atomic.StoreInt64(lease, int64(r.ID))
			}
			return err
		})
		if err == nil {
			return
		}
		again(err)
	}
}

// ---- caches ----------------------------------------------------------------

type objects map[string]int64

// list reads all pages at revision rev; if rev is 0, at that of the first page.
func list(c *clientv3.Client, prefix string, rev int64) (objects, int64, error) {
	all := objects{}
	from := prefix
	for {
		var r *clientv3.GetResponse
		err := call(func(ctx context.Context) (err error) {
			r, err = c.Get(ctx, from, clientv3.WithLimit(page), clientv3.WithRev(rev),
				clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)))
			return
		})
		if err != nil {
			if again(err) {
				continue
			}
			return nil, 0, err
		}
		if rev == 0 {
			rev = r.Header.Revision
		}
		for _, kv := range r.Kvs {
			if kv.ModRevision > rev {
				fail("a list of revision %d has one of %d", rev, kv.ModRevision)
			}
			all[string(kv.Key)] = kv.ModRevision
		}
		if r.More != (r.Count > int64(len(r.Kvs))) {
			fail("%d of %d objects, and more: %v", len(r.Kvs), r.Count, r.More)
		}
		if !r.More {
			return all, rev, nil
		}
		from = string(r.Kvs[len(r.Kvs)-1].Key) + "\x00"
	}
}

type cache struct {
	c      *clientv3.Client
	prefix string
	all    objects
	rev    int64           // all events up to this revision have arrived
	last   int64           // the revision of the last event
	done   map[string]bool // the keys of the events in revision last
	busy   int32           // 1 while a comparison runs
	seen   time.Time
}

// isReplay returns true if the event was already received.  If the connection
// breaks after a progress notification, the Go client resumes at that revision,
// not after it.  The events of that revision then arrive again.
func (k *cache) isReplay(e *clientv3.Event) bool {
	if e.Kv.ModRevision > k.last {
		k.last = e.Kv.ModRevision
		k.done = map[string]bool{}
	}
	was := e.Kv.ModRevision == k.last && k.done[string(e.Kv.Key)]
	k.done[string(e.Kv.Key)] = true
	return was
}

func (k *cache) apply(e *clientv3.Event) {
	key, had := string(e.Kv.Key), int64(0)
	if e.PrevKv != nil {
		had = e.PrevKv.ModRevision
	}
	if had != k.all[key] || e.IsCreate() != (had == 0 && e.Type == mvccpb.PUT) {
		fail("%s: an event on %d, the cache has %d", key, had, k.all[key])
	}
	if e.Type == mvccpb.DELETE {
		delete(k.all, key)
	} else {
		k.all[key] = e.Kv.ModRevision
	}
	atomic.AddInt64(&told, 1)
}

// compare checks the cache against a list at the cache's revision.
func (k *cache) compare() {
	if time.Since(k.seen) < 3*time.Second || !atomic.CompareAndSwapInt32(&k.busy, 0, 1) {
		return
	}
	k.seen = time.Now()
	mine, rev := objects{}, k.rev
	for key, mod := range k.all {
		mine[key] = mod
	}
	go func() {
		defer atomic.StoreInt32(&k.busy, 0)
		real, _, err := list(k.c, k.prefix, rev)
		if err == rpctypes.ErrCompacted {
			return
		} else if err != nil {
			fail("a list of revision %d: %v", rev, err)
		}
		for key, mod := range real {
			if mine[key] != mod {
				fail("revision %d: %s is at %d, a cache has %d", rev, key, mod, mine[key])
			}
		}
		if len(mine) != len(real) {
			fail("revision %d: %d objects, a cache has %d", rev, len(real), len(mine))
		}
		atomic.AddInt64(&compared, 1)
	}()
}

// watch applies events to the cache until the watch fails.
func (k *cache) watch() {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(context.Background()))
	defer cancel()
	start := k.rev
	for r := range k.c.Watch(ctx, k.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(),
		clientv3.WithProgressNotify(), clientv3.WithRev(start+1)) {
		if err := r.Err(); err != nil {
			if err == rpctypes.ErrCompacted {
				fail("a watch from %d on came too late", start+1)
			}
			return
		}
		rev := k.rev
		for _, e := range r.Events {
			if k.isReplay(e) {
				continue
			}
			if e.Kv.ModRevision <= rev || e.Kv.ModRevision < k.rev {
				fail("%s: told up to %d, then an event of %d", k.prefix, k.rev,
					e.Kv.ModRevision)
			}
			k.apply(e)
			k.rev = e.Kv.ModRevision
		}
		if r.IsProgressNotify() && r.Header.Revision >= k.rev {
			k.rev = r.Header.Revision
			atomic.AddInt64(&progresses, 1)
			k.compare()
		}
	}
}

func (k *cache) run() {
	var err error
	k.all, k.rev, err = list(k.c, k.prefix, 0)
	if err != nil {
		fail("list: %v", err)
	}
	go func() {
		ctx := clientv3.WithRequireLeader(context.Background())
		for range time.Tick(100 * time.Millisecond) {
			k.c.RequestProgress(ctx)
		}
	}()
	for {
		k.watch()
		atomic.AddInt64(&rewatches, 1)
		time.Sleep(100 * time.Millisecond)
	}
}

// ---- compaction ------------------------------------------------------------

// compact compacts as the API server does.  If several clients compete, only
// the client that knows the current version of the key compacts.
func compact(c *clientv3.Client, every time.Duration) {
	const key = "compact_rev_key"
	var version, rev int64
	for {
		time.Sleep(every)
		var r *clientv3.TxnResponse
		err := call(func(ctx context.Context) (err error) {
			r, err = c.Txn(ctx).
				If(clientv3.Compare(clientv3.Version(key), "=", version)).
				Then(clientv3.OpPut(key, strconv.FormatInt(rev, 10))).
				Else(clientv3.OpGet(key)).Commit()
			return
		})
		if err != nil {
			again(err)
			continue
		}
		last := rev
		rev = r.Header.Revision
		if !r.Succeeded {
			version = r.Responses[0].GetResponseRange().Kvs[0].Version
			continue
		}
		version++
		if last == 0 {
			continue
		}
		err = call(func(ctx context.Context) error {
			_, err := c.Compact(ctx, last)
			return err
		})
		if err != nil {
			again(err)
			continue
		}
		err = call(func(ctx context.Context) error {
			_, err := c.Get(ctx, key, clientv3.WithRev(last-1))
			return err
		})
		if err != rpctypes.ErrCompacted {
			fail("a revision that was compacted: %v", err)
		}
		fmt.Println("compacted up to", last)
	}
}

// ---- memory and main -------------------------------------------------------

func resident(pid string) int {
	text, _ := os.ReadFile("/proc/" + pid + "/status")
	for _, line := range strings.Split(string(text), "\n") {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "VmRSS:" {
			kib, _ := strconv.Atoi(f[1])
			return kib >> 10
		}
	}
	return 0
}

func report(start time.Time, file string, memory int) {
	pids, _ := os.ReadFile(file)
	line := fmt.Sprintf("%5.0fs: %d writes, %d conflicts, %d retries; %d events, "+
		"%d progress, %d comparisons, %d new watches; MiB:",
		time.Since(start).Seconds(), atomic.LoadInt64(&writes),
		atomic.LoadInt64(&conflicts), atomic.LoadInt64(&retries),
		atomic.LoadInt64(&told), atomic.LoadInt64(&progresses),
		atomic.LoadInt64(&compared), atomic.LoadInt64(&rewatches))
	for _, pid := range strings.Fields(string(pids)) {
		mib := resident(pid)
		line += fmt.Sprintf(" %d", mib)
		if memory > 0 && mib > memory {
			fail("process %s has %d MiB", pid, mib)
		}
	}
	fmt.Println(line)
}

func main() {
	endpoints := flag.String("endpoints", "127.0.0.1:2379", "comma-separated")
	length := flag.Duration("time", 5*time.Minute, "")
	rate := flag.Int("rate", 1000, "writes per second")
	size := flag.Int("value-size", 1000, "bytes")
	every := flag.Duration("compact", 5*time.Minute, "")
	pids := flag.String("pids", "", "file with the PIDs of processes whose memory is reported")
	memory := flag.Int("memory", 0, "memory limit per process in MiB; 0: no limit")
	flag.Parse()

	list := strings.Split(*endpoints, ",")
	clients := make([]*clientv3.Client, 4)
	for i := range clients {
		var err error
		clients[i], err = clientv3.New(clientv3.Config{
			Endpoints:   append(list[i%len(list):], list[:i%len(list)]...),
			DialTimeout: 30 * time.Second})
		if err != nil {
			fail("connect: %v", err)
		}
	}
	start := time.Now()
	until := start.Add(*length)
	var lease int64
	grant(clients[0], &lease)
	go func() {
		for range time.Tick(10 * time.Second) {
			grant(clients[0], &lease)
		}
	}()
	go compact(clients[0], *every)
	for _, prefix := range []string{pods, pods, events} {
		go (&cache{c: clients[3], prefix: prefix}).run()
	}
	go func() {
		for range time.Tick(10 * time.Second) {
			report(start, *pids, *memory)
		}
	}()
	var wg sync.WaitGroup
	for i := 0; i < writers; i++ {
		wg.Add(1)
		go func(i int) {
			defer wg.Done()
			w := &writer{c: clients[i%3], rng: rand.New(rand.NewSource(int64(i))),
				revs: objects{}, odd: map[string]bool{}, value: strings.Repeat("v", *size), lease: &lease}
			w.run(i, time.Second*writers/time.Duration(*rate), until)
		}(i)
	}
	wg.Wait()
	// Wait until the caches have received and compared the last events.
	last := atomic.LoadInt64(&compared)
	for i := 0; atomic.LoadInt64(&compared) < last+6; i++ {
		if i == 600 {
			fail("the caches are not up to date a minute later")
		}
		time.Sleep(100 * time.Millisecond)
	}
	report(start, *pids, *memory)
	fmt.Println("all of it")
}
