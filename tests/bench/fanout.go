// fanout.go - the clients of tests/bench/fanout.
//
//	fanout [-w WATCHERS] [-c CONNECTIONS] [-n PUTS] [-v BYTES] etcd|native
//	    ADDRESS PID [GATEWAY-PID]
//	fanout [-w WATCHERS] [-n PUTS] [-v BYTES] floor
//
// Many clients watch one prefix, while one client puts keys sequentially.  The
// output is one JSON object.  The PIDs are the processes to measure.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"runtime"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
)

const (
	prefix    = "fan/"
	numberLen = 10 // a value begins with the number of its put
	timeLimit = 2 * time.Minute
)

var (
	watchers    = flag.Int("w", 1000, "watchers")
	connections = flag.Int("c", 100, "connections")
	puts        = flag.Int("n", 300, "puts")
	valueLen    = flag.Int("v", 256, "bytes of a value; floor: of an event")

	receivedBytes, receivedEvents atomic.Int64
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

type client interface {
	// watch returns when the server has confirmed the watch.
	watch(deliver func(value []byte))
	put(key, value string)
}

type countingConn struct{ net.Conn }

func (c countingConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	receivedBytes.Add(int64(n))
	return n, err
}

func dial(address string) net.Conn {
	return countingConn{must(net.Dial("tcp", address))}
}

// ---- etcd's client

type etcdClient struct{ *clientv3.Client }

func openEtcd(address string) client {
	dialer := func(context.Context, string) (net.Conn, error) {
		return dial(address), nil
	}
	return etcdClient{must(clientv3.New(clientv3.Config{
		Endpoints:   []string{address},
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dialer)},
	}))}
}

func (c etcdClient) watch(deliver func([]byte)) {
	responses := c.Watch(context.Background(), prefix, clientv3.WithPrefix(),
		clientv3.WithCreatedNotify())
	created := <-responses
	check(created.Err())
	go func() {
		for response := range responses {
			check(response.Err())
			for _, event := range response.Events {
				deliver(event.Kv.Value)
			}
		}
	}()
}

func (c etcdClient) put(key, value string) {
	must(c.Put(context.Background(), key, value))
}

// ---- a client of raftrpc(5)

type nativeClient struct {
	conn    net.Conn
	input   *bufio.Reader
	data    []byte // the strings of the current message
	results chan any
	watches sync.Map // from the ID to the callback
}

func openNative(address string) client {
	conn := dial(address)
	c := &nativeClient{conn: conn, input: bufio.NewReader(conn), results: make(chan any)}
	go c.receive()
	return c
}

func (c *nativeClient) readNumber(length int) (n uint64) {
	for i := 0; i < length; i++ {
		n = n<<8 | uint64(must(c.input.ReadByte()))
	}
	return n
}

func (c *nativeClient) readBytes(length uint64) []byte {
	start := len(c.data)
	c.data = append(c.data, make([]byte, length)...)
	must(io.ReadFull(c.input, c.data[start:]))
	return c.data[start:]
}

func (c *nativeClient) readList(count uint64) []any {
	list := make([]any, count)
	for i := range list {
		list[i] = c.decode()
	}
	return list
}

// decode reads a MessagePack object.  A map becomes a list of keys and values.
func (c *nativeClient) decode() any {
	switch tag := c.readNumber(1); {
	case tag < 0x80:
		return tag
	case tag < 0x90:
		return c.readList(2 * (tag - 0x80))
	case tag < 0xa0:
		return c.readList(tag - 0x90)
	case tag < 0xc0:
		return c.readBytes(tag - 0xa0)
	case tag == 0xc0:
		return nil
	case tag == 0xc2 || tag == 0xc3:
		return tag == 0xc3
	case tag >= 0xc4 && tag <= 0xc6:
		return c.readBytes(c.readNumber(1 << (tag - 0xc4)))
	case tag >= 0xcc && tag <= 0xcf:
		return c.readNumber(1 << (tag - 0xcc))
	case tag >= 0xd9 && tag <= 0xdb:
		return c.readBytes(c.readNumber(1 << (tag - 0xd9)))
	default:
		panic(fmt.Sprintf("unexpected MessagePack type %#x", tag))
	}
}

func field(pairs any, name string) []byte {
	for list := pairs.([]any); len(list) > 0; list = list[2:] {
		if string(list[0].([]byte)) == name {
			value, _ := list[1].([]byte)
			return value
		}
	}
	return nil
}

func (c *nativeClient) receive() {
	for {
		c.data = c.data[:0]
		message := c.decode().([]any)
		if len(message) == 4 {
			if message[2] != nil {
				log.Fatalf("a request has failed: %s", message[2])
			}
			c.results <- message[3]
			continue
		}
		params := message[2].([]any)
		switch kind := field(params[1], "type"); string(kind) {
		case "put":
			deliver, _ := c.watches.Load(params[0])
			deliver.(func([]byte))(field(params[1], "value"))
		case "end", "compacted":
			log.Fatalf("watch ended: %s %s", kind, field(params[1], "code"))
		}
	}
}

// call sends a request with two encoded parameters, and returns its result.
func (c *nativeClient) call(method, first, second string) any {
	head := []byte{0x94, 0, 1, 0xa0 + byte(len(method))}
	must(c.conn.Write(append(head, method+"\x92"+first+second...)))
	return <-c.results
}

func encode(data string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0xc6}, uint32(len(data)))) + data
}

func (c *nativeClient) watch(deliver func([]byte)) {
	c.watches.Store(c.call("watch", encode(prefix), "\x81\xa6prefix\xc3"), deliver)
}

func (c *nativeClient) put(key, value string) {
	c.call("put", encode(key), encode(value))
}

// ---- measurements

func readClock(clock int32) float64 {
	var now unix.Timespec
	check(unix.ClockGettime(clock, &now))
	return float64(now.Nano()) / 1e3
}

// processUs returns the processor time of a process, as clock_getcpuclockid(3).
func processUs(pid string) float64 {
	return readClock(int32(^must(strconv.Atoi(pid))<<3 | 2))
}

func peakMB(pid string) float64 {
	var kB float64
	_, rest, _ := strings.Cut(string(must(os.ReadFile("/proc/"+pid+"/status"))), "VmHWM:")
	must(fmt.Sscan(rest, &kB))
	return kB / 1024
}

func measureServer(open func(string) client, address string, pids []string) map[string]float64 {
	var done sync.WaitGroup
	began := time.Now()
	sent := make([]atomic.Int64, *puts)
	delays := make([]int64, *watchers**puts)
	clients := make([]client, *connections)
	for i := range clients {
		clients[i] = open(address)
	}
	done.Add(*watchers)
	for i := 0; i < *watchers; i++ {
		i, next := i, 0
		clients[i%len(clients)].watch(func(value []byte) {
			number := must(strconv.Atoi(string(value[:numberLen])))
			if number != next || len(value) != *valueLen {
				log.Fatalf("watcher %d expects put %d, but got put %d with %d bytes",
					i, next, number, len(value))
			}
			delays[i**puts+next] = int64(time.Since(began)) - sent[next].Load()
			receivedEvents.Add(1)
			if next++; next == *puts {
				done.Done()
			}
		})
	}

	writer, padding := open(address), strings.Repeat("x", *valueLen-numberLen)
	var beforeUs []float64
	for _, pid := range pids {
		beforeUs = append(beforeUs, processUs(pid))
	}
	receivedBytes.Store(0)
	for i := range sent {
		sent[i].Store(int64(time.Since(began)))
		writer.put(fmt.Sprint(prefix, i), fmt.Sprintf("%0*d%s", numberLen, i, padding))
	}
	done.Wait()

	events := float64(len(delays))
	result := map[string]float64{
		"events_per_s": events / (time.Since(began) - time.Duration(sent[0].Load())).Seconds(),
		"event_bytes":  float64(receivedBytes.Load()) / events,
	}
	for i, pid := range pids {
		us := (processUs(pid) - beforeUs[i]) / events
		result["cpu_us"] += us
		if i == 0 {
			result["server_mb"] = peakMB(pid)
		} else {
			result["gateway_us"], result["gateway_mb"] = us, peakMB(pid)
		}
	}
	sort.Slice(delays, func(a, b int) bool { return delays[a] < delays[b] })
	result["delay_ms"] = float64(delays[len(delays)/2]) / 1e6
	return result
}

// measureFloor writes each event with one write(2) to its watcher's socket, and
// counts only the processor time of the writing thread.
func measureFloor() map[string]float64 {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	address := &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1},
		Port: listener.Addr().(*net.TCPAddr).Port}
	sockets := make([]int, *watchers)
	for i := range sockets {
		sockets[i] = must(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0))
		check(syscall.SetsockoptInt(sockets[i], syscall.IPPROTO_TCP, syscall.TCP_NODELAY, 1))
		check(syscall.Connect(sockets[i], address))
		go io.Copy(io.Discard, must(listener.Accept()))
	}
	runtime.LockOSThread()
	event, beforeUs := make([]byte, *valueLen), readClock(unix.CLOCK_THREAD_CPUTIME_ID)
	for i := 0; i < *puts; i++ {
		for _, socket := range sockets {
			for rest := event; len(rest) > 0; {
				rest = rest[must(syscall.Write(socket, rest)):]
			}
		}
	}
	us := readClock(unix.CLOCK_THREAD_CPUTIME_ID) - beforeUs
	return map[string]float64{"cpu_us": us / float64(*watchers**puts),
		"event_bytes": float64(*valueLen)}
}

func main() {
	log.SetOutput(os.Stderr) // etcd's packages redirect it
	log.SetFlags(0)
	log.SetPrefix("fanout: ")
	flag.Parse()
	time.AfterFunc(timeLimit, func() {
		log.Fatalf("timeout: %d of %d events have arrived", receivedEvents.Load(), *watchers**puts)
	})
	output := json.NewEncoder(os.Stdout)
	open := map[string]func(string) client{"etcd": openEtcd, "native": openNative}[flag.Arg(0)]
	switch {
	case flag.Arg(0) == "floor":
		check(output.Encode(measureFloor()))
	case open != nil && flag.NArg() >= 3:
		check(output.Encode(measureServer(open, flag.Arg(1), flag.Args()[2:])))
	default:
		log.Fatal("see the head of fanout.go for the usage")
	}
}
