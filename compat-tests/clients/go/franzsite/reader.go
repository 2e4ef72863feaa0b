// The consumer of the site's records. The groups of Java and librdkafka consumers have the same interface and checks.
//
// It reads every partition from its start, but only after the first line of standard input. That line has the end of the
// backlog in nanoseconds since the epoch. Lines of "status READY_MEMBERS BACKLOG_RECORDS RECORDS" go to standard error.
// At the end of the input, it prints the number and the checksum of the records as JSON. It exits with an error if an
// offset is missing or repeated, a value is wrong, or the records of one producer in one partition are out of order.

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const statusInterval = 100 * time.Millisecond

type partition struct {
	topic string
	index int32
}

type position struct {
	offset int64
	due    [producers]uint64
}

type reader struct {
	backlogEnd, backlogRecords, records, checksum uint64
	positions                                     map[partition]position
}

func (r *reader) check(record *kgo.Record) {
	key := partition{record.Topic, record.Partition}
	number, err := strconv.ParseUint(string(record.Key), 10, 64)
	if err != nil || len(record.Value) != recordBytes || binary.BigEndian.Uint64(record.Value[8:]) != number ||
		!bytes.Equal(record.Value[16:], record.Value[8:recordBytes-8]) {
		log.Fatalf("offset %d of %v has the wrong content", record.Offset, key)
	}
	at, due := r.positions[key], binary.BigEndian.Uint64(record.Value)
	if record.Offset != at.offset || due <= at.due[number%producers] {
		log.Fatalf("offset %d of %v is out of order", record.Offset, key)
	}
	at.offset++
	at.due[number%producers] = due
	r.positions[key] = at
	r.checksum += checksumTerm(due, number)
	r.records++
	if due < r.backlogEnd {
		r.backlogRecords++
	}
}

func read(servers, topics []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		log.Fatalf("cannot create a consumer: %v", err)
	}
	defer client.Close()
	fmt.Fprintln(os.Stderr, "status 1 0 0")
	r, lines := reader{positions: map[partition]position{}}, bufio.NewScanner(os.Stdin)
	lines.Scan()
	if r.backlogEnd, err = strconv.ParseUint(lines.Text(), 10, 64); err != nil {
		log.Fatalf("cannot read the end of the backlog: %v", err)
	}
	running, stop := context.WithCancel(context.Background())
	go func() {
		for lines.Scan() {
		}
		stop()
	}()
	client.AddConsumeTopics(topics...)
	for reported := uint64(0); running.Err() == nil; {
		interval, cancel := context.WithTimeout(running, statusInterval)
		for interval.Err() == nil {
			fetches := client.PollFetches(interval)
			fetches.EachError(func(topic string, index int32, err error) {
				if err != interval.Err() {
					log.Fatalf("cannot read %s-%d: %v", topic, index, err)
				}
			})
			fetches.EachRecord(r.check)
		}
		cancel()
		if r.records != reported {
			reported = r.records
			fmt.Fprintln(os.Stderr, "status 1", r.backlogRecords, r.records)
		}
	}
	fmt.Printf("{\"records\": %d, \"checksum\": %d}\n", r.records, r.checksum)
}
