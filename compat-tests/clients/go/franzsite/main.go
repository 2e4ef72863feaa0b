// The producers of an ordinary site on franz-go, which follows a leader change without disturbing other partitions.
//
// usage: franzsite SERVERS RECORDS_PER_SECOND TOPIC...
//
//	franzsite read SERVERS TOPIC... (see reader.go)
//	franzsite SERVERS RECORDS_PER_SECOND --tenants PREFIX COUNT (see tenants.go)
//
// Each line of standard input ends a phase and names it. After the end of the input, the program waits for all
// acknowledgements and prints JSON. A record belongs to the phase in which it was due, and its latency counts from then.
// Each value begins with that time, as big-endian nanoseconds since the epoch, so that a consumer can do the same.
// The rest repeats the record's number, which is also its key.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	producers   = 4
	recordBytes = 1024
	linger      = 5 * time.Millisecond
	backoff     = 100 * time.Millisecond // the Java client's first one; franz-go's own would dominate a leader change
)

type sample struct{ due, latency time.Duration }

type site struct {
	servers, topics []string
	rate            int
	began           time.Time
	end             atomic.Int64 // nanoseconds after began
	mutex           sync.Mutex
	samples         []sample
	checksum        uint64
}

// checksumTerm is a record's part of a sum that does not depend on the order of the records.
func checksumTerm(dueNanos, number uint64) uint64 { return dueNanos * (number + 1) }

// due returns when the record of this number is scheduled, counted from the beginning.
func (s *site) due(number int) time.Duration {
	return time.Duration(number) * time.Second / time.Duration(s.rate)
}

// acknowledge records a latency. The caller holds the mutex.
func (s *site) acknowledge(due time.Duration) {
	s.samples = append(s.samples, sample{due, time.Since(s.began) - due})
	if len(s.samples) == 1 {
		log.Print("the first record is acknowledged")
	}
}

// produce sends every fourth record of the schedule, and ends the program if one fails.
func (s *site) produce(first int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.servers...), kgo.ProducerLinger(linger), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(backoff), kgo.RetryBackoffFn(func(int) time.Duration { return backoff }))
	if err != nil {
		log.Fatalf("cannot create a producer: %v", err)
	}
	defer client.Close()
	random := rand.New(rand.NewPCG(uint64(first), 0))
	for number := first; ; number += producers {
		due := s.due(number)
		if int64(due) >= s.end.Load() {
			break
		}
		time.Sleep(due - time.Since(s.began))
		dueNanos := uint64(s.began.Add(due).UnixNano())
		value := binary.BigEndian.AppendUint64(make([]byte, 0, recordBytes), dueNanos)
		for len(value) < recordBytes {
			value = binary.BigEndian.AppendUint64(value, uint64(number))
		}
		record := &kgo.Record{Topic: s.topics[random.IntN(len(s.topics))], Key: []byte(strconv.Itoa(number)), Value: value}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
			if err != nil {
				log.Fatalf("cannot write to %s: %v", record.Topic, err)
			}
			s.mutex.Lock()
			defer s.mutex.Unlock()
			s.acknowledge(due)
			s.checksum += checksumTerm(dueNanos, uint64(number))
		})
	}
	if err := client.Flush(context.Background()); err != nil {
		log.Fatalf("cannot flush: %v", err)
	}
}

// percentiles returns milliseconds by name, or an empty map if no record was due in the interval.
func (s *site) percentiles(begin, end time.Duration) map[string]float64 {
	var latencies []float64
	for _, each := range s.samples {
		if begin <= each.due && each.due < end {
			latencies = append(latencies, 1000*each.latency.Seconds())
		}
	}
	if len(latencies) == 0 {
		return map[string]float64{}
	}
	slices.Sort(latencies)
	return map[string]float64{"p50": latencies[len(latencies)/2], "p99": latencies[len(latencies)*99/100]}
}

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: franzsite SERVERS RECORDS_PER_SECOND TOPIC..., or franzsite read SERVERS TOPIC...")
	}
	if os.Args[1] == "read" {
		read(strings.Split(os.Args[2], ","), os.Args[3:])
		return
	}
	rate, err := strconv.Atoi(os.Args[2])
	if err != nil || rate < 1 {
		log.Fatalf("the rate %q is not a positive integer", os.Args[2])
	}
	load := &site{servers: strings.Split(os.Args[1], ","), topics: os.Args[3:], rate: rate, began: time.Now()}
	load.end.Store(math.MaxInt64)
	produce := load.produce
	if os.Args[3] == "--tenants" {
		count, err := strconv.ParseUint(os.Args[len(os.Args)-1], 10, 64)
		if len(os.Args) != 6 || err != nil || count < 1 {
			log.Fatal("--tenants needs a prefix and a positive number of topics")
		}
		produce = tenants{load, os.Args[4], count}.produce
	}
	var running sync.WaitGroup
	for first := range producers {
		running.Go(func() { produce(first) })
	}

	names, bounds, lines := []string{}, []time.Duration{0}, bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		names, bounds = append(names, lines.Text()), append(bounds, time.Since(load.began))
	}
	if err := lines.Err(); err != nil {
		log.Fatalf("cannot read standard input: %v", err)
	}
	load.end.Store(int64(time.Since(load.began)))
	running.Wait()

	phases := map[string]map[string]float64{}
	for index, name := range names {
		phases[name] = load.percentiles(bounds[index], bounds[index+1])
	}
	if err := json.NewEncoder(os.Stdout).Encode(map[string]any{"records": len(load.samples), "checksum": load.checksum, "latency_ms": phases}); err != nil {
		log.Fatalf("cannot print the result: %v", err)
	}
}
