// The producers of a site with a topic for each tenant. The topics are PREFIX000000, PREFIX000001 and so on, have one
// partition each, and are on one broker. Their traffic follows Zipf's law.
//
// These producers build their own idempotent requests. A client library looks up each new topic first, and visits all
// known topics for each request, so with 100,000 topics its own work would hide the broker's.

package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"log"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	zipfExponent      = 1.1
	keysPerTenant     = 100
	produceVersion    = 12  // the last that names topics
	requestRecordsMax = 512 // keeps a batch below the default max.message.bytes
	lengthEnd         = 12  // the size of a batch's fields up to its length
	crcEnd            = 21  // and up to its CRC
	timeoutSeconds    = 120
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type tenants struct {
	*site
	prefix string
	count  uint64
}

type tenantProducer struct {
	broker    *kgo.Broker
	id        int64
	sequences map[string]int32
}

func newTenantProducer(servers []string) tenantProducer {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), produceVersion)
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.MaxVersions(versions), kgo.ProduceRequestTimeout(timeoutSeconds*time.Second))
	if err != nil {
		log.Fatalf("cannot create a producer: %v", err)
	}
	response, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(context.Background(), client)
	if err != nil || response.ErrorCode != 0 {
		log.Fatalf("cannot get a producer id: %v %v", err, response)
	}
	return tenantProducer{client.SeedBrokers()[0], response.ProducerID, map[string]int32{}}
}

// batch encodes one record for each number, with the topic's next sequence numbers.
func (p tenantProducer) batch(topic string, numbers []int) []byte {
	now, count := time.Now().UnixMilli(), int32(len(numbers))
	batch := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: count - 1, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: p.id, FirstSequence: p.sequences[topic], NumRecords: count}
	p.sequences[topic] += count
	for index, number := range numbers {
		record := kmsg.Record{OffsetDelta: int32(index), Key: []byte(strconv.Itoa(number % keysPerTenant)), Value: make([]byte, recordBytes)}
		record.Length = int32(len(record.AppendTo(nil)) - 1) // a length of zero takes one byte
		batch.Records = record.AppendTo(batch.Records)
	}
	encoded := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[lengthEnd-4:], uint32(len(encoded)-lengthEnd))
	binary.BigEndian.PutUint32(encoded[crcEnd-4:], crc32.Checksum(encoded[crcEnd:], castagnoli))
	return encoded
}

// send waits for the acknowledgement, and ends the program if a partition fails.
func (p tenantProducer) send(numbersByTopic map[string][]int) {
	request := kmsg.NewPtrProduceRequest()
	for topic, numbers := range numbersByTopic {
		request.Topics = append(request.Topics, kmsg.ProduceRequestTopic{Topic: topic,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: p.batch(topic, numbers)}}})
	}
	response, err := request.RequestWith(context.Background(), p.broker)
	if err != nil {
		log.Fatalf("cannot write: %v", err)
	}
	for _, topic := range response.Topics {
		if code := topic.Partitions[0].ErrorCode; code != 0 {
			log.Fatalf("cannot write to %s: error %d", topic.Topic, code)
		}
	}
}

// produce sends every fourth record of the schedule, with one request in flight.
func (t tenants) produce(first int) {
	producer := newTenantProducer(t.servers)
	zipf := rand.NewZipf(rand.New(rand.NewPCG(uint64(first), 0)), zipfExponent, 1, t.count-1)
	for next := first; int64(t.due(next)) < t.end.Load(); {
		time.Sleep(t.due(next) + linger - time.Since(t.began))
		numbersByTopic, dues := map[string][]int{}, []time.Duration{}
		for now := time.Since(t.began); t.due(next) <= now && len(dues) < requestRecordsMax; next += producers {
			topic := fmt.Sprintf("%s%06d", t.prefix, zipf.Uint64())
			numbersByTopic[topic], dues = append(numbersByTopic[topic], next), append(dues, t.due(next))
		}
		producer.send(numbersByTopic)
		t.mutex.Lock()
		for _, due := range dues {
			t.acknowledge(due)
		}
		t.mutex.Unlock()
	}
}
